// SPDX-License-Identifier: Apache-2.0
/* Transfers the listing and the chunks of one tree as differences from a base tree. For pack.c; blocks on the pipe.
 *
 * Each end first writes one byte: whether it has the base. Unless both do, the base counts as empty, so the data
 * is only compressed. Each difference (delta.h) follows its length (4 bytes). The old version of a chunk is the one
 * with the same path and offset in the base. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_PACK_DELTA_H
#define ORLOP_RUNTIME_SNAPSHOT_PACK_DELTA_H

#include "runtime/snapshot/chunks.h"
#include "runtime/snapshot/pack.h"

struct pack_delta;

/* Borrows CHUNKS, PIPE and ERR, which gets the errors of all calls. */
must_use int pack_delta_begin(const struct chunks *chunks, const struct snapstore_pipe *pipe,
                              const struct snapstore_id *base, bool sends, struct pack_delta **ret,
                              struct err *err);
void pack_delta_free(struct pack_delta *d); /* NULL allowed */

must_use int pack_delta_send_listing(struct pack_delta *d, const struct listing *l);
/* The caller verifies and frees *RET, which has LEN bytes. */
must_use int pack_delta_receive_listing(struct pack_delta *d, size_t len, char **ret);

/* For the chunk at K, after pack_delta_send_listing. */
must_use int pack_delta_send_chunk(struct pack_delta *d, const struct listing *l,
                                   const struct listing_cursor *k, const uint8_t *data);
/* Stores what neither the base nor the store has as the patch of TREE (patch.h), and adds its plain size to *BYTES. */
must_use int pack_delta_receive_patch(struct pack_delta *d, const struct snapstore_id *tree,
                                      const struct listing *l, uint64_t *bytes);

/* The receiver's response to a listing has one bit for each of its chunks. */
static inline size_t pack_bitmap_bytes(const struct listing *l) {
    return l->pieces / 8 + 1;
}
static inline bool pack_has_bit(const uint8_t *bits, size_t i) {
    return bits[i / 8] >> i % 8 & 1;
}
static inline void pack_set_bit(uint8_t *bits, size_t i) {
    bits[i / 8] |= (uint8_t) (1 << i % 8);
}

#endif
