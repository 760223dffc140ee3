// SPDX-License-Identifier: Apache-2.0
/* proto/identity/openssl.h - what the users of OpenSSL share: proto/identity and proto/bus/tls.c. */
#ifndef ORLOP_PROTO_IDENTITY_OPENSSL_H
#define ORLOP_PROTO_IDENTITY_OPENSSL_H

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include "cert.h"

#define openssl__auto(name, type, free_it)                                                         \
    static inline void name(type **p) {                                                            \
        free_it(*p);                                                                               \
    }
openssl__auto(openssl__free_x509, X509, X509_free);
openssl__auto(openssl__free_req, X509_REQ, X509_REQ_free);
openssl__auto(openssl__free_key, EVP_PKEY, EVP_PKEY_free);
#define auto_x509 __attribute__((cleanup(openssl__free_x509)))
#define auto_req __attribute__((cleanup(openssl__free_req)))
#define auto_key __attribute__((cleanup(openssl__free_key)))

/* The first one in PEM. NULL: none, or a damaged one; OpenSSL's queue of errors is empty. */
X509 *cert__parse(const char *pem);
EVP_PKEY *cert__parse_key(const char *pem);
must_use int cert__write_key(const EVP_PKEY *k, char **ret_key, struct err *err);
/* DER has a key that spells out a curve instead of naming one. To be asked before a stranger's bytes are parsed: OpenSSL
 * takes square roots in that field while it reads them, and there are fields in which one takes a tenth of a second. */
bool cert__has_own_curve(const uint8_t *der, size_t len);
/* The next PEM of KIND, decoded as ITEM. NULL: none, a damaged one, or one with a curve of its own. */
void *cert__read_foreign(BIO *in, const char *kind, const ASN1_ITEM *item);
/* All of them. */
STACK_OF(X509) * cert__parse_all(const char *pem);
bool cert__pin(const X509 *x, uint8_t ret[static CERT_PIN_LEN]);
void cert__look(const X509 *x, struct cert_info *ret);

#endif
