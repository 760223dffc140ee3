// SPDX-License-Identifier: Apache-2.0
#include "body_decoder.h"

#include <errno.h>
#include <string.h>
#include <zlib.h>

#include "proto/base/mem.h"

enum { DECODED_BLOCK = 32 << 10, GZIP_WINDOW_BITS = 16 + MAX_WBITS };

/* A gzip file is a series of members, which padding may follow. */
enum body_state { BODY_START, BODY_PLAIN, BODY_IN_MEMBER, BODY_AFTER_MEMBER, BODY_PADDING };

struct body_decoder {
    enum body_state state;
    struct buf input;
    bool ended;
    z_stream z;
    Bytef block[DECODED_BLOCK];
};

struct body_decoder *body_decoder_new(size_t max) {
    struct body_decoder *d = mem_zalloc(sizeof *d);
    if (d && inflateInit2(&d->z, GZIP_WINDOW_BITS) != Z_OK) mem_free(steal_ptr(&d));
    if (d) buf_init(&d->input, max);
    return d;
}

void body_decoder_free(struct body_decoder *d) {
    if (!d) return;
    (void) inflateEnd(&d->z);
    buf_fini(&d->input);
    mem_free(d);
}

void body_decoder_write(struct body_decoder *d, const char *data, size_t n) {
    if (n) buf_add(&d->input, data, n);
    d->ended = !n;
}

static void detect_gzip_member(struct body_decoder *d) {
    static const char signature[] = {0x1f, (char) 0x8b, Z_DEFLATED};
    bool enough = d->input.len >= sizeof signature;
    if ((d->state != BODY_START && d->state != BODY_AFTER_MEMBER) || !(enough || d->ended)) return;
    if (enough && memcmp(d->input.data, signature, sizeof signature) == 0)
        d->state = BODY_IN_MEMBER;
    else
        d->state = d->state == BODY_START ? BODY_PLAIN : BODY_PADDING;
}

int body_decoder_read(struct body_decoder *d, struct buf *out) {
    if (buf_error(&d->input)) return buf_error(&d->input);
    for (detect_gzip_member(d); d->state == BODY_IN_MEMBER; detect_gzip_member(d)) {
        d->z.next_in = (Bytef *) d->input.data;
        d->z.avail_in = (uInt) d->input.len;
        d->z.next_out = d->block;
        d->z.avail_out = sizeof d->block;
        int r = inflate(&d->z, Z_NO_FLUSH);
        buf_consume(&d->input, d->input.len - d->z.avail_in);
        if (r == Z_BUF_ERROR && !d->ended) return 0;
        if (r != Z_OK && r != Z_STREAM_END) return -EBADMSG;
        size_t n = sizeof d->block - d->z.avail_out;
        if (r == Z_STREAM_END) {
            d->state = BODY_AFTER_MEMBER;
            (void) inflateReset(&d->z);
        }
        if (n) return buf_add(out, d->block, n);
    }
    if (d->state == BODY_PLAIN && d->input.len) buf_add(out, d->input.data, d->input.len);
    if (d->state == BODY_PLAIN || d->state == BODY_PADDING) buf_reset(&d->input);
    return buf_error(out);
}
