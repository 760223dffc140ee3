// SPDX-License-Identifier: Apache-2.0
#include "lz4.h"

#include <errno.h>
#include <limits.h>
#include <lz4.h>

enum { MAGIC = 0x184c2102 };

static uint32_t le32(const uint8_t *p) {
    return p[0] | (uint32_t) p[1] << 8 | (uint32_t) p[2] << 16 | (uint32_t) p[3] << 24;
}

bool lz4_is_legacy(const uint8_t *in, size_t n) {
    return n >= 4 && le32(in) == MAGIC;
}

ptrdiff_t lz4_unpack_legacy(const uint8_t *in, size_t n, uint8_t *out, size_t size) {
    if (!lz4_is_legacy(in, n) || n > INT_MAX || size > INT_MAX) return -EBADMSG;
    size_t done = 0;
    for (size_t at = 4; n - at >= 4;) {
        size_t length = le32(in + at);
        at += 4;
        if (length == MAGIC) continue; /* a concatenated frame */
        if (length == 0 || length > n - at) return -EBADMSG;
        const int r = LZ4_decompress_safe((const char *) in + at, (char *) out + done, (int) length,
                                          (int) (size - done));
        if (r < 0) return -EBADMSG;
        done += (size_t) r;
        at += length;
    }
    return (ptrdiff_t) done;
}
