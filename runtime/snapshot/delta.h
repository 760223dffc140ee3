// SPDX-License-Identifier: Apache-2.0
/* Encodes data as a compressed difference from an older version that the decoder also has. No I/O; a codec is used by
 * one thread. The decoder accepts untrusted input, but does not verify its result: the caller checks the digest.
 *
 * A difference is one zstd frame, with the old version as its prefix. That of a chunk starts with a bit mask of the
 * blocks that have changed (2 bytes), and its frame and prefix have only those blocks. A database changes few pages
 * of a chunk, and comparing the others is much cheaper than compressing them. */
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

/* OUT has room for delta_bound(NEW.len). These return the length of the difference, or -ENOMEM. */
must_use int delta_encode_listing(struct delta_bytes old, struct delta_bytes new, void *out);
must_use int delta_encode_chunk(struct delta_codec *c, struct delta_bytes old,
                                struct delta_bytes new, void *out);

/* -EBADMSG unless DELTA yields exactly LEN bytes. */
must_use int delta_decode_listing(struct delta_codec *c, struct delta_bytes old,
                                  struct delta_bytes delta, void *out, size_t len);
/* In place: CHUNK has room for CHUNK_BYTES, and starts with the OLD_LEN bytes of the old version. */
must_use int delta_decode_chunk(struct delta_codec *c, struct delta_bytes delta, uint8_t *chunk,
                                size_t old_len, size_t len);

#endif
