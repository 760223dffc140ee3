// SPDX-License-Identifier: Apache-2.0
/* OpenSSL helpers shared by proto/identity and proto/bus/tls.c. */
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

/* Parse the first object in PEM. NULL: missing or damaged; OpenSSL's error queue is cleared. */
X509 *cert__parse(const char *pem);
EVP_PKEY *cert__parse_key(const char *pem);
must_use int cert__write_key(const EVP_PKEY *k, char **ret_key, struct err *err);
/* True if DER has a key with explicit curve parameters. Check this before parsing untrusted input: OpenSSL computes
 * square roots in the given field, which can take 100 ms each. */
bool cert__has_explicit_curve_params(const uint8_t *der, size_t len);
/* Decodes the next untrusted PEM block of KIND as ITEM. NULL: missing, damaged, or with explicit curve parameters. */
void *cert__read_untrusted_pem(BIO *in, const char *kind, const ASN1_ITEM *item);
STACK_OF(X509) * cert__parse_all(const char *pem);
bool cert__fingerprint(const X509 *x, uint8_t ret[static CERT_PIN_LEN]);
void cert__inspect(const X509 *x, struct cert_info *ret);

#endif
