// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/certificate.h"

#include <errno.h>
#include <openssl/x509.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "proto/codec/base64.h"

#define BEGIN "-----BEGIN CERTIFICATE-----"
#define END "-----END CERTIFICATE-----"

enum { LINE = 48 }; /* bytes per 64-character line */

static int write_pem(int fd, const unsigned char *der, size_t n) {
    char line[BASE64_SIZE(LINE)];
    int r = fd_write_all(fd, BEGIN "\n", sizeof BEGIN);
    for (size_t at = 0; r == 0 && at < n; at += LINE) {
        size_t k = n - at < LINE ? n - at : LINE;
        size_t len = strlen(base64_encode(der + at, k, 0, line));
        line[len++] = '\n';
        r = fd_write_all(fd, line, len);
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

int fetch_write_valid_certs_as_pem(char **text, size_t n, int fd) {
    size_t whole = certificate_length((const unsigned char *) *text, n);
    int r = whole ? write_pem(fd, (const unsigned char *) *text, whole)
                  : text_decode(text, &n, TEXT_REPLACE_INVALID, NULL);
    if (r == -EILSEQ) return 0; /* one damaged file must not stop the search for others */
    if (r < 0 || whole) return r < 0 ? r : 1;
    auto_free unsigned char *der = mem_alloc(n + 1);
    if (!der) return -ENOMEM;
    int found = 0;
    for (char *at = *text, *end; (at = strstr(at, BEGIN)) && (end = strstr(at, END));
         at = end + 1) {
        char *from = at + sizeof BEGIN - 1, *next;
        while ((next = strstr(from, BEGIN)) && next < end)
            from = next + sizeof BEGIN - 1; /* skip a truncated certificate */
        const ssize_t size = base64_decode(from, (size_t) (end - from), BASE64_WRAPPED, der, n);
        size_t len = size > 0 ? certificate_length(der, (size_t) size) : 0;
        if (!len) continue;
        r = write_pem(fd, der, len);
        if (r < 0) return r;
        found++;
    }
    return found;
}
