// SPDX-License-Identifier: Apache-2.0
#include "client_tls.h"

#include <errno.h>
#include <string.h>

#include "openssl.h"

static int count_certificate_blocks(const char *pem) {
    int n = 0;
    for (const char *at = pem; (at = strstr(at, "-----BEGIN CERTIFICATE-----")); at++) n++;
    return n;
}

int client_tls_check_certificates(const char *pem, const char *what, struct err *err) {
    if (strstr(pem, "PRIVATE KEY"))
        return err_say(err, -EINVAL, "the %s must not contain a private key", what);
    const int blocks = count_certificate_blocks(pem);
    if (!blocks) return err_say(err, -EINVAL, "the %s is not a certificate in PEM format", what);

    STACK_OF(X509) *all = cert__parse_all(pem);
    const int parsed = sk_X509_num(all);
    sk_X509_pop_free(all, X509_free);
    return parsed == blocks ? 0 : err_say(err, -EINVAL, "the %s has a damaged PEM block", what);
}

int client_tls_check_key(const char *chain, const char *key, struct err *err) {
    auto_x509 X509 *certificate = cert__parse(chain);
    auto_key EVP_PKEY *parsed = cert__parse_key(key);
    if (!parsed)
        return err_say(err, -EINVAL,
                       "the client key is not an unencrypted private key in PEM format");
    const bool matches = certificate && X509_check_private_key(certificate, parsed) == 1;
    ERR_clear_error();
    return matches ? 0
                   : err_say(err, -EINVAL, "the client key does not match the client certificate");
}
