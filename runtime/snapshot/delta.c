// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/delta.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <zstd.h>

#include "proto/base/mem.h"

typedef uint16_t block_mask;

enum {
    BLOCKS = sizeof(block_mask) * CHAR_BIT,
    BLOCK_BYTES = CHUNK_BYTES / BLOCKS,
    COMPRESSION_LEVEL = 1,
    LISTING_WINDOW_LOG = 30, /* covers two of the longest listings; zstd lowers it for others */
};

struct delta_codec {
    ZSTD_CCtx *encoder;
    ZSTD_DCtx *decoder;
    uint8_t new_blocks[CHUNK_BYTES], old_blocks[CHUNK_BYTES];
};

struct delta_codec *delta_codec_new(void) {
    struct delta_codec *c = mem_alloc(sizeof *c);
    if (!c) return NULL;

    c->encoder = ZSTD_createCCtx();
    c->decoder = ZSTD_createDCtx();
    if (c->encoder && c->decoder) return c;
    delta_codec_free(c);
    return NULL;
}

void delta_codec_free(struct delta_codec *c) {
    if (!c) return;
    ZSTD_freeCCtx(c->encoder);
    ZSTD_freeDCtx(c->decoder);
    mem_free(c);
}

size_t delta_bound(size_t len) {
    return sizeof(block_mask) + ZSTD_compressBound(len);
}

/* ---- frames ---- */

static bool set_parameter(ZSTD_CCtx *z, ZSTD_cParameter parameter, int value) {
    return !ZSTD_isError(ZSTD_CCtx_setParameter(z, parameter, value));
}

static int encode_frame(ZSTD_CCtx *z, struct delta_bytes old, struct delta_bytes new, void *out) {
    if (!set_parameter(z, ZSTD_c_compressionLevel, COMPRESSION_LEVEL) ||
        ZSTD_isError(ZSTD_CCtx_refPrefix(z, old.data, old.len)))
        return -ENOMEM;

    const size_t len = ZSTD_compress2(z, out, ZSTD_compressBound(new.len), new.data, new.len);
    return ZSTD_isError(len) ? -ENOMEM : (int) len;
}

static int decode_frame(ZSTD_DCtx *z, struct delta_bytes old, struct delta_bytes frame, void *out,
                        size_t len) {
    if (ZSTD_isError(ZSTD_DCtx_refPrefix(z, old.data, old.len))) return -ENOMEM;
    return ZSTD_decompressDCtx(z, out, len, frame.data, frame.len) == len ? 0 : -EBADMSG;
}

/* ---- listings ---- */

int delta_encode_listing(struct delta_bytes old, struct delta_bytes new, void *out) {
    ZSTD_CCtx *z = ZSTD_createCCtx();
    const bool ready = z && set_parameter(z, ZSTD_c_enableLongDistanceMatching, 1) &&
                       set_parameter(z, ZSTD_c_windowLog, LISTING_WINDOW_LOG);
    const int r = ready ? encode_frame(z, old, new, out) : -ENOMEM;
    ZSTD_freeCCtx(z);
    return r;
}

int delta_decode_listing(struct delta_codec *c, struct delta_bytes old, struct delta_bytes delta,
                         void *out, size_t len) {
    return decode_frame(c->decoder, old, delta, out, len);
}

/* ---- chunks ---- */

/* 0 if the chunk ends before BLOCK. */
static size_t block_len(size_t chunk_len, size_t block) {
    const size_t start = block * BLOCK_BYTES;
    if (start >= chunk_len) return 0;
    return chunk_len - start < BLOCK_BYTES ? chunk_len - start : BLOCK_BYTES;
}

static bool has_block(block_mask mask, size_t block) {
    return mask >> block & 1;
}

static const uint8_t *block_at(struct delta_bytes chunk, size_t block) {
    return (const uint8_t *) chunk.data + block * BLOCK_BYTES;
}

static block_mask find_changed_blocks(struct delta_bytes old, struct delta_bytes new) {
    block_mask changed = 0;
    for (size_t b = 0, len; (len = block_len(new.len, b)) > 0; b++)
        if (len > block_len(old.len, b) || memcmp(block_at(old, b), block_at(new, b), len) != 0)
            changed |= (block_mask) (1 << b);
    return changed;
}

static struct delta_bytes gather_blocks(struct delta_bytes chunk, block_mask mask, uint8_t *out) {
    size_t total = 0;
    for (size_t b = 0, len; (len = block_len(chunk.len, b)) > 0; b++) {
        if (!has_block(mask, b)) continue;
        memcpy(out + total, block_at(chunk, b), len);
        total += len;
    }
    return (struct delta_bytes){out, total};
}

static void scatter_blocks(const uint8_t *blocks, block_mask mask, uint8_t *chunk,
                           size_t chunk_len) {
    for (size_t b = 0, len; (len = block_len(chunk_len, b)) > 0; b++) {
        if (!has_block(mask, b)) continue;
        memcpy(chunk + b * BLOCK_BYTES, blocks, len);
        blocks += len;
    }
}

int delta_encode_chunk(struct delta_codec *c, struct delta_bytes old, struct delta_bytes new,
                       void *out) {
    ensure(old.len <= CHUNK_BYTES && new.len <= CHUNK_BYTES);
    const block_mask changed = find_changed_blocks(old, new);
    memcpy(out, &changed, sizeof changed);

    const int r =
        encode_frame(c->encoder, gather_blocks(old, changed, c->old_blocks),
                     gather_blocks(new, changed, c->new_blocks), (char *) out + sizeof changed);
    return r < 0 ? r : r + (int) sizeof changed;
}

int delta_decode_chunk(struct delta_codec *c, struct delta_bytes delta, uint8_t *chunk,
                       size_t old_len, size_t len) {
    block_mask changed;
    ensure(old_len <= CHUNK_BYTES && len <= CHUNK_BYTES);
    if (delta.len < sizeof changed) return -EBADMSG;
    memcpy(&changed, delta.data, sizeof changed);

    size_t changed_bytes = 0;
    for (size_t b = 0; b < BLOCKS; b++) {
        if (has_block(changed, b))
            changed_bytes += block_len(len, b);
        else if (block_len(len, b) > block_len(old_len, b))
            return -EBADMSG; /* neither side supplies these bytes */
    }

    const struct delta_bytes old = {chunk, old_len};
    const struct delta_bytes frame = {(const char *) delta.data + sizeof changed,
                                      delta.len - sizeof changed};
    const int r = decode_frame(c->decoder, gather_blocks(old, changed, c->old_blocks), frame,
                               c->new_blocks, changed_bytes);
    if (r == 0) scatter_blocks(c->new_blocks, changed, chunk, len);
    return r;
}
