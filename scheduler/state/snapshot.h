// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/snapshot.h - the whole state as bytes, and back.
 *
 * Thread   [loop].
 * Limits   decoding may take 256 times the bytes (the worst a message of ours can ask for), as it
 *          must never refuse what was written here.
 */
#ifndef ORLOP_SCHEDULER_STATE_SNAPSHOT_H
#define ORLOP_SCHEDULER_STATE_SNAPSHOT_H

#include "state.h"

enum { SNAPSHOT_FORMAT = 1 };
#define SNAPSHOT_BUDGET(len) ((size_t) (len) *256 + (64 << 20))

/* N's labels as messages in A; names and values are borrowed. -ENOMEM. */
must_use int snapshot_labels(struct arena *a, const struct node *n, Orlop__KeyValue ***ret,
                             size_t *ret_n);

/* *ret is the caller's (mem_free). -ENOMEM. */
must_use int snapshot_encode(const struct state *s, uint8_t **ret, size_t *ret_len);

/* Into an empty S (state_init), whose observer is kept and told nothing. On failure S is to be
 * thrown away (state_fini). -EBADMSG: what is wrong with it, in ERR. */
must_use int snapshot_decode(struct state *s, const uint8_t *data, size_t len, struct err *err);

/* The same of a backup, which may be of another log: no index in it is above IDX. */
must_use int snapshot_decode_as_of(struct state *s, uint64_t idx, const uint8_t *data, size_t len,
                                   struct err *err);

/* One task of a snapshot into S, whose app has its revision. */
must_use int snapshot_task(struct state *s, const Orlop__SnapshotTask *m, struct err *err);

/* Raft's snapshots also carry the journal (scheduler/problems/README.md). The caller frees *RET_JOURNAL. */
must_use int snapshot_encode_with_journal(const struct state *s, ProtobufCBinaryData journal,
                                          uint8_t **ret, size_t *ret_len);
must_use int snapshot_decode_with_journal(struct state *s, const uint8_t *data, size_t len,
                                          ProtobufCBinaryData *ret_journal, struct err *err);

#endif
