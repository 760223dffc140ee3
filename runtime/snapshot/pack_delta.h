// SPDX-License-Identifier: Apache-2.0
/* Transfers the listing and the chunks of one tree as differences from a base tree. For pack.c; blocks on the pipe.
 *
 * Each end first writes one byte: whether it has the whole base. Unless both do, the base counts as empty, so the data
 * is only compressed. Each difference (delta.h) follows its length (4 bytes). The old version of a chunk is the one
 * with the same path and offset in the base. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_PACK_DELTA_H
#define ORLOP_RUNTIME_SNAPSHOT_PACK_DELTA_H

#include "runtime/snapshot/chunks.h"
#include "runtime/snapshot/pack.h"

struct pack_delta;

/* Borrows CHUNKS, PIPE and ERR, which gets the errors of all calls. */
must_use int pack_delta_begin(const struct chunks *chunks, const struct snapstore_pipe *pipe,
                              const struct snapstore_id *base, struct pack_delta **ret,
                              struct err *err);
void pack_delta_free(struct pack_delta *d); /* NULL allowed */

must_use int pack_delta_send_listing(struct pack_delta *d, const struct listing *l);
/* The caller verifies and frees *RET, which has LEN bytes. */
must_use int pack_delta_receive_listing(struct pack_delta *d, size_t len, char **ret);

/* For the chunk at K. L is the same in all calls. */
must_use int pack_delta_send_chunk(struct pack_delta *d, const struct listing *l,
                                   const struct listing_cursor *k, const uint8_t *data);
/* The caller verifies IO->data. */
must_use int pack_delta_receive_chunk(struct pack_delta *d, const struct listing *l,
                                      const struct listing_cursor *k, struct chunk_io *io);

#endif
