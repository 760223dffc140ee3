// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/certificate.h"

#include <errno.h>
#include <openssl/evp.h>
#include <openssl/x509.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/text.h"

#define BEGIN "-----BEGIN CERTIFICATE-----"
#define END "-----END CERTIFICATE-----"

enum { LINE = 48 }; /* bytes per 64-character line */

static int write_pem(int fd, const unsigned char *der, size_t n) {
    char line[LINE / 3 * 4 + 2];
    int r = fd_write_all(fd, BEGIN "\n", sizeof BEGIN);
    for (size_t at = 0; r == 0 && at < n; at += LINE) {
        size_t k = n - at < LINE ? n - at : LINE;
        int len = EVP_EncodeBlock((unsigned char *) line, der + at, (int) k);
        line[len++] = '\n';
        r = fd_write_all(fd, line, (size_t) len);
    }
    return r < 0 ? r : fd_write_all(fd, END "\n", sizeof END);
}

/* Returns the length without trailing data, or 0 if DER is not a certificate. */
static size_t certificate_length(const unsigned char *der, size_t n) {
    const unsigned char *end = der;
    X509 *x = d2i_X509(NULL, &end, (long) n);
    X509_free(x);
    return x ? (size_t) (end - der) : 0;
}

/* Decodes the base64 between the PEM markers. DER must be large enough. */
static size_t decode_pem_body(char *from, const char *to, unsigned char *der) {
    size_t n = 0;
    for (const char *c = from; c < to; c++)
        if (!strchr(" \t\r\n", *c)) from[n++] = *c;
    from[n] = 0;
    int len = n && n % 4 == 0 ? EVP_DecodeBlock(der, (const unsigned char *) from, (int) n) : 0;
    return len > 0 ? (size_t) len : 0;
}

int fetch_write_valid_certs_as_pem(char **text, size_t n, int fd) {
    size_t whole = certificate_length((const unsigned char *) *text, n);
    int r = whole ? write_pem(fd, (const unsigned char *) *text, whole) : text_to_utf8(text, &n);
    if (r < 0 || whole) return r < 0 ? r : 1;
    auto_free unsigned char *der = mem_alloc(n + 1);
    if (!der) return -ENOMEM;
    int found = 0;
    for (char *at = *text, *end; (at = strstr(at, BEGIN)) && (end = strstr(at, END));
         at = end + 1) {
        char *from = at + sizeof BEGIN - 1, *next;
        while ((next = strstr(from, BEGIN)) && next < end)
            from = next + sizeof BEGIN - 1; /* skip a truncated certificate */
        size_t len = certificate_length(der, decode_pem_body(from, end, der));
        if (!len) continue;
        r = write_pem(fd, der, len);
        if (r < 0) return r;
        found++;
    }
    return found;
}
