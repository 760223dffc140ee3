// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/delta.h"

#include <errno.h>
#include <string.h>
#include <zstd.h>

#include "proto/base/mem.h"

enum {
    BLOCK_BYTES = CHUNK_BYTES / DELTA_BLOCKS,
    COMPRESSION_LEVEL = 1,
    LISTING_WINDOW_LOG = 30, /* covers both versions; zstd lowers it to their size */
};

struct delta_codec {
    ZSTD_CCtx *encoder;
    ZSTD_DCtx *decoder;
    uint8_t blocks[CHUNK_BYTES];
    uint8_t encoded[];
};

struct delta_codec *delta_codec_new(void) {
    struct delta_codec *c = mem_alloc(sizeof *c + delta_bound(CHUNK_BYTES));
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
    return sizeof(delta_mask) + ZSTD_compressBound(len);
}

/* ---- frames ---- */

static bool set_parameter(ZSTD_CCtx *z, ZSTD_cParameter parameter, int value) {
    return !ZSTD_isError(ZSTD_CCtx_setParameter(z, parameter, value));
}

static int encode_frame(ZSTD_CCtx *z, struct delta_bytes data, void *out) {
    if (!set_parameter(z, ZSTD_c_compressionLevel, COMPRESSION_LEVEL)) return -ENOMEM;

    const size_t len = ZSTD_compress2(z, out, ZSTD_compressBound(data.len), data.data, data.len);
    return ZSTD_isError(len) ? -ENOMEM : (int) len;
}

static int decode_frame(ZSTD_DCtx *z, struct delta_bytes frame, void *out, size_t len) {
    return ZSTD_decompressDCtx(z, out, len, frame.data, frame.len) == len ? 0 : -EBADMSG;
}

/* ---- listings ---- */

int delta_encode_listing(struct delta_bytes old, struct delta_bytes new, void *out) {
    ZSTD_CCtx *z = ZSTD_createCCtx();
    const bool ready = z && set_parameter(z, ZSTD_c_enableLongDistanceMatching, 1) &&
                       set_parameter(z, ZSTD_c_windowLog, LISTING_WINDOW_LOG) &&
                       !ZSTD_isError(ZSTD_CCtx_refPrefix(z, old.data, old.len));
    const int r = ready ? encode_frame(z, new, out) : -ENOMEM;
    ZSTD_freeCCtx(z);
    return r;
}

int delta_decode_listing(struct delta_bytes old, struct delta_bytes delta, void *out, size_t len) {
    ZSTD_DCtx *z = ZSTD_createDCtx();
    const bool ready = z && !ZSTD_isError(ZSTD_DCtx_refPrefix(z, old.data, old.len));
    const int r = ready ? decode_frame(z, delta, out, len) : -ENOMEM;
    ZSTD_freeDCtx(z);
    return r;
}

/* ---- blocks ---- */

/* 0 if the chunk ends before BLOCK. */
static size_t block_len(size_t chunk_len, size_t block) {
    const size_t start = block * BLOCK_BYTES;
    if (start >= chunk_len) return 0;
    return chunk_len - start < BLOCK_BYTES ? chunk_len - start : BLOCK_BYTES;
}

static bool has_block(delta_mask mask, size_t block) {
    return mask >> block & 1;
}

static const uint8_t *block_at(struct delta_bytes chunk, size_t block) {
    return (const uint8_t *) chunk.data + block * BLOCK_BYTES;
}

/* Reversible in either argument, so a change of one word always changes the result. */
static uint64_t mix(uint64_t hash, uint64_t word) {
    hash = (hash ^ word) * 0x9e3779b97f4a7c15;
    return hash ^ hash >> 29;
}

/* The CPU computes the lanes in parallel. */
static uint64_t hash_full_block(uint64_t salt, const uint8_t block[static BLOCK_BYTES]) {
    uint64_t lanes[] = {salt, salt, salt, salt}, words[array_len(lanes)], hash = salt;
    for (size_t at = 0; at < BLOCK_BYTES; at += sizeof words) {
        memcpy(words, block + at, sizeof words);
        lanes[0] = mix(mix(lanes[0], words[0]), salt);
        lanes[1] = mix(mix(lanes[1], words[1]), salt);
        lanes[2] = mix(mix(lanes[2], words[2]), salt);
        lanes[3] = mix(mix(lanes[3], words[3]), salt);
    }

    for (size_t i = 0; i < array_len(lanes); i++) hash = mix(mix(hash, salt), lanes[i]);
    return hash;
}

static uint64_t hash_block(uint64_t salt, const uint8_t *block, size_t len) {
    if (len == BLOCK_BYTES) return hash_full_block(salt, block);

    uint8_t padded[BLOCK_BYTES] = {0};
    memcpy(padded, block, len);
    return hash_full_block(mix(salt, len), padded);
}

void delta_hash_blocks(uint64_t salt, struct delta_bytes chunk, struct delta_hashes *ret) {
    *ret = (struct delta_hashes){0};
    for (size_t b = 0, len; (len = block_len(chunk.len, b)) > 0; b++)
        ret->v[b] = hash_block(salt, block_at(chunk, b), len);
}

delta_mask delta_changed_blocks(const struct delta_hashes *old, const struct delta_hashes *new) {
    delta_mask changed = 0;
    for (size_t b = 0; b < DELTA_BLOCKS; b++) changed |= (delta_mask) (old->v[b] != new->v[b]) << b;
    return changed;
}

size_t delta_masked_bytes(delta_mask mask, size_t chunk_len) {
    size_t total = 0;
    for (size_t b = 0; b < DELTA_BLOCKS; b++)
        if (has_block(mask, b)) total += block_len(chunk_len, b);
    return total;
}

/* ---- chunks ---- */

static struct delta_bytes gather_blocks(struct delta_bytes chunk, delta_mask mask, uint8_t *out) {
    size_t total = 0;
    for (size_t b = 0, len; (len = block_len(chunk.len, b)) > 0; b++) {
        if (!has_block(mask, b)) continue;
        memcpy(out + total, block_at(chunk, b), len);
        total += len;
    }
    return (struct delta_bytes){out, total};
}

static void scatter_blocks(const uint8_t *blocks, delta_mask mask, uint8_t *chunk,
                           size_t chunk_len) {
    for (size_t b = 0, len; (len = block_len(chunk_len, b)) > 0; b++) {
        if (!has_block(mask, b)) continue;
        memcpy(chunk + b * BLOCK_BYTES, blocks, len);
        blocks += len;
    }
}

int delta_encode_chunk(struct delta_codec *c, struct delta_bytes chunk, delta_mask changed,
                       struct delta_bytes *ret) {
    ensure(chunk.len <= CHUNK_BYTES);
    memcpy(c->encoded, &changed, sizeof changed);
    const int r = encode_frame(c->encoder, gather_blocks(chunk, changed, c->blocks),
                               c->encoded + sizeof changed);
    if (r < 0) return r;

    *ret = (struct delta_bytes){c->encoded, sizeof changed + (size_t) r};
    return 0;
}

int delta_decode_chunk(struct delta_codec *c, struct delta_bytes delta, uint8_t *chunk,
                       size_t old_len, size_t len) {
    delta_mask changed;
    ensure(old_len <= CHUNK_BYTES && len <= CHUNK_BYTES);
    if (delta.len < sizeof changed) return -EBADMSG;
    memcpy(&changed, delta.data, sizeof changed);

    for (size_t b = 0; b < DELTA_BLOCKS; b++)
        if (!has_block(changed, b) && block_len(len, b) > block_len(old_len, b))
            return -EBADMSG; /* neither side supplies these bytes */

    const struct delta_bytes frame = {(const char *) delta.data + sizeof changed,
                                      delta.len - sizeof changed};
    const int r = decode_frame(c->decoder, frame, c->blocks, delta_masked_bytes(changed, len));
    if (r == 0) scatter_blocks(c->blocks, changed, chunk, len);
    return r;
}
