// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/archive/gunzip.h"

#include <isa-l/igzip_lib.h>

#include "proto/base/mem.h"

enum { MAGIC = 0x1f, READ_MAX = 1 << 30 };

struct image_gunzip {
    image_gunzip_source *source;
    void *ctx;
    bool ended; /* the last member has ended */
    struct inflate_state z;
};

int image__gunzip_new(image_gunzip_source *source, void *ctx, struct image_gunzip **ret) {
    struct image_gunzip *g = mem_alloc(sizeof *g);
    if (!g) return -ENOMEM;
    g->source = source;
    g->ctx = ctx;
    g->ended = false;
    isal_inflate_init(&g->z);
    g->z.next_in = NULL;
    g->z.avail_in = 0;
    g->z.crc_flag = ISAL_GZIP; /* ISA-L checks the header and trailer */
    *ret = g;
    return 0;
}

void image__gunzip_free(struct image_gunzip *g) {
    mem_free(g);
}

static int refill(struct image_gunzip *g, struct err *err) {
    const void *p = NULL;
    if (g->z.avail_in) return 0;
    ssize_t n = g->source(g->ctx, &p);
    if (n < 0) return err_set(err, (int) n, "cannot read the archive");
    g->z.next_in = (uint8_t *) (uintptr_t) p; /* only read */
    g->z.avail_in = (uint32_t) n;
    return 0;
}

/* A member has ended: does another one follow? */
static bool begin_next_gzip_member(struct image_gunzip *g) {
    if (g->z.avail_in == 0 || *g->z.next_in != MAGIC) return false;
    isal_inflate_reset(&g->z);
    return true;
}

static int inflate_some(struct image_gunzip *g, struct err *err) {
    const uint32_t room = g->z.avail_out;
    const bool last = g->z.avail_in == 0;
    int r = isal_inflate(&g->z);
    if (r == ISAL_INCORRECT_CHECKSUM)
        return err_set(err, -EBADMSG, "damaged compressed data: wrong gzip checksum");
    if (r < 0) return err_set(err, -EBADMSG, "damaged compressed data: gzip decompression failed");
    if (last && g->z.avail_out == room && g->z.block_state != ISAL_BLOCK_FINISH)
        return err_set(err, -EBADMSG, "damaged compressed data: truncated gzip input");
    return 0;
}

ssize_t image__gunzip_read(struct image_gunzip *g, void *buf, size_t n, struct err *err) {
    const uint32_t room = n < READ_MAX ? (uint32_t) n : READ_MAX;
    g->z.next_out = buf;
    g->z.avail_out = room;
    while (g->z.avail_out && !g->ended) {
        int r = refill(g, err);
        if (r == 0 && g->z.block_state == ISAL_BLOCK_FINISH) g->ended = !begin_next_gzip_member(g);
        if (r == 0 && !g->ended) r = inflate_some(g, err);
        if (r < 0) return r;
    }
    return (ssize_t) (room - g->z.avail_out);
}
