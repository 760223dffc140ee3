// SPDX-License-Identifier: Apache-2.0
#include "proto/codec/base64.h"

#include <errno.h>
#include <limits.h>
#include <openssl/evp.h>
#include <string.h>

#include "proto/base/mem.h"

char *base64_encode(const void *data, size_t n, unsigned flags, char *ret) {
    ensure(n < INT_MAX / 2);
    EVP_EncodeBlock((unsigned char *) ret, data, (int) n);
    if (flags & BASE64_UNPADDED) ret[strcspn(ret, "=")] = 0;
    if (flags & BASE64_URL)
        for (char *c = ret; (c = strpbrk(c, "+/"));) *c = *c == '+' ? '-' : '_';
    return ret;
}

char *base64_of_text(const char *text) {
    char *encoded = mem_alloc(BASE64_SIZE(strlen(text)));
    return encoded ? base64_encode(text, strlen(text), 0, encoded) : NULL;
}

void base64_append(struct buf *to, const void *data, size_t n, unsigned flags) {
    enum { PIECE = 96 }; /* a multiple of 3, so that only the last piece has padding */
    char text[BASE64_SIZE(PIECE)];
    for (size_t at = 0; at < n; at += PIECE) {
        const size_t len = n - at < PIECE ? n - at : PIECE;
        buf_puts(to, base64_encode((const char *) data + at, len, flags, text));
    }
}

/* Appends a group of four characters, of which LEN are digits. */
static int decode_base64_group(unsigned char group[static 4], size_t len, uint8_t *to, size_t *at,
                               size_t max) {
    uint8_t bytes[3];
    if (len - 1 > max - *at) return -EFBIG;
    memset(group + len, 'A', 4 - len);
    if (EVP_DecodeBlock(bytes, group, 4) != 3) return -EINVAL;
    memcpy(to + *at, bytes, len - 1);
    *at += len - 1;
    return 0;
}

/* EVP_DecodeBlock accepts '=' anywhere, and counts padding as data. It therefore gets only digits. */
ssize_t base64_decode(const char *text, size_t n, unsigned flags, void *ret, size_t max) {
    unsigned char group[4];
    size_t len = 0, padding = 0, at = 0;
    for (size_t i = 0; i < n; i++) {
        unsigned char c = (unsigned char) text[i];
        if (flags & BASE64_WRAPPED && c && strchr(" \t\r\n", c)) continue;
        if (flags & BASE64_URL) c = c == '-' ? '+' : c == '_' ? '/' : c;
        if (c == '=') {
            padding++;
            continue;
        }
        if (padding) return -EINVAL;
        group[len++] = c;
        if (len < 4) continue;
        const int r = decode_base64_group(group, len, ret, &at, max);
        if (r < 0) return r;
        len = 0;
    }

    const bool may_omit_padding = flags & BASE64_UNPADDED && padding == 0;
    if (len == 1 || (padding != (4 - len) % 4 && !may_omit_padding)) return -EINVAL;
    const int r = len ? decode_base64_group(group, len, ret, &at, max) : 0;
    return r < 0 ? r : (ssize_t) at;
}
