// SPDX-License-Identifier: Apache-2.0
/* Encodes data as a compressed difference from an older version that the decoder has. No I/O; a codec is used by
 * one thread. The decoder accepts untrusted input, but does not verify its result: the caller checks the ID.
 *
 * The difference of a part of a listing is one zstd frame, with the old version as its prefix. That of a chunk is a bit mask of the
 * blocks that have changed (8 bytes), and a frame with those blocks. Its encoder needs only hashes of the old blocks. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_DELTA_H
#define ORLOP_RUNTIME_SNAPSHOT_DELTA_H

#include "runtime/snapshot/listing.h"

struct delta_bytes {
    const void *data; /* may be NULL if it is empty */
    size_t len;
};

struct delta_codec;

struct delta_codec *delta_codec_new(void);    /* NULL: out of memory */
void delta_codec_free(struct delta_codec *c); /* NULL allowed */

/* The longest difference of LEN bytes. */
size_t delta_bound(size_t len);

/* ---- listings ---- */

/* OUT has room for delta_bound(NEW.len). Returns the length of the difference, or -ENOMEM. */
must_use int delta_encode_listing(struct delta_bytes old, struct delta_bytes new, void *out);
/* -EBADMSG unless DELTA yields exactly LEN bytes. */
must_use int delta_decode_listing(struct delta_bytes old, struct delta_bytes delta, void *out,
                                  size_t len);

/* ---- chunks ---- */

typedef uint64_t delta_mask;
constexpr uint64_t DELTA_ALL_BLOCKS = UINT64_MAX;
enum { DELTA_BLOCKS = 64 };

/* Not cryptographic. After a collision, the decoded chunk does not match its ID. */
struct delta_hashes {
    uint64_t v[DELTA_BLOCKS];
};

void delta_hash_blocks(uint64_t salt, struct delta_bytes chunk, struct delta_hashes *ret);
delta_mask delta_changed_blocks(const struct delta_hashes *old, const struct delta_hashes *new);
size_t delta_masked_bytes(delta_mask mask, size_t chunk_len);

/* *RET is valid until the next use of C. -ENOMEM. */
must_use int delta_encode_chunk(struct delta_codec *c, struct delta_bytes chunk, delta_mask changed,
                                struct delta_bytes *ret);
/* In place: CHUNK has room for CHUNK_BYTES, and starts with the OLD_LEN bytes of the old version. -EBADMSG unless that
 * yields exactly LEN bytes. */
must_use int delta_decode_chunk(struct delta_codec *c, struct delta_bytes delta, uint8_t *chunk,
                                size_t old_len, size_t len);

#endif
