// SPDX-License-Identifier: Apache-2.0
#include "lz4.h"

#include <errno.h>
#include <string.h>

enum { MAGIC = 0x184c2102, MIN_MATCH = 4, LONG = 15 };

struct lz4 {
    const uint8_t *in, *in_end;
    uint8_t *start, *out, *out_end; /* matches cannot reach before the block's START */
};

static uint32_t le32(const uint8_t *p) {
    return p[0] | (uint32_t) p[1] << 8 | (uint32_t) p[2] << 16 | (uint32_t) p[3] << 24;
}

/* A length of 15 continues in the following bytes, up to the first that is not 255. */
static bool read_length(struct lz4 *z, size_t *length) {
    if (*length != LONG) return true;
    uint8_t more;
    do {
        if (z->in == z->in_end) return false;
        more = *z->in++;
        *length += more;
    } while (more == UINT8_MAX);
    return true;
}

static bool copy_literals(struct lz4 *z, size_t n) {
    if (!read_length(z, &n) || n > (size_t) (z->in_end - z->in) ||
        n > (size_t) (z->out_end - z->out))
        return false;
    memcpy(z->out, z->in, n);
    z->in += n;
    z->out += n;
    return true;
}

static bool copy_match(struct lz4 *z, size_t n) {
    if (z->in_end - z->in < 2) return false;
    size_t back = z->in[0] | (size_t) z->in[1] << 8;
    z->in += 2;
    if (!read_length(z, &n)) return false;
    n += MIN_MATCH;
    if (back == 0 || back > (size_t) (z->out - z->start) || n > (size_t) (z->out_end - z->out))
        return false;
    const uint8_t *from = z->out - back;
    if (back >= n)
        memcpy(z->out, from, n);
    else /* the match overlaps its own output */
        for (size_t i = 0; i < n; i++) z->out[i] = from[i];
    z->out += n;
    return true;
}

/* The last sequence of a block has no match. */
static bool unpack_block(struct lz4 *z) {
    while (z->in < z->in_end) {
        uint8_t token = *z->in++;
        if (!copy_literals(z, token >> 4)) return false;
        if (z->in == z->in_end) return true;
        if (!copy_match(z, token & LONG)) return false;
    }
    return false;
}

bool lz4_is_legacy(const uint8_t *in, size_t n) {
    return n >= 4 && le32(in) == MAGIC;
}

ptrdiff_t lz4_unpack_legacy(const uint8_t *in, size_t n, uint8_t *out, size_t size) {
    if (!lz4_is_legacy(in, n)) return -EBADMSG;
    struct lz4 z = {.out = out, .out_end = out + size};
    for (size_t at = 4; n - at >= 4;) {
        size_t length = le32(in + at);
        at += 4;
        if (length == MAGIC) continue; /* a concatenated frame */
        if (length == 0 || length > n - at) return -EBADMSG;
        z.in = in + at;
        z.in_end = z.in + length;
        z.start = z.out;
        if (!unpack_block(&z)) return -EBADMSG;
        at += length;
    }
    return z.out - out;
}
