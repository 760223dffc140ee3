// SPDX-License-Identifier: Apache-2.0
/* Serializes the whole state, for Raft snapshots and backups. Decoding may allocate 256 times the input size, the
 * worst case for these messages, because it must accept anything that was encoded. Event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_STATE_CODEC_H
#define ORLOP_SCHEDULER_STATE_STATE_CODEC_H

#include "scheduler/state/state.h"

/* Both formats have the same encoding. Releases up to 0.6 check only the format, not the state version, so the versions that they
 * cannot apply use the second. */
enum {
    STATE_CODEC_FORMAT = 1,
    STATE_CODEC_FORMAT_CHECKED = 2,
    STATE_CODEC_CHECKED_FROM_VERSION = 11
};
#define STATE_DECODE_BUDGET(len) ((size_t) (len) *256 + (64 << 20))

/* N's labels as messages in A; names and values are borrowed. -ENOMEM. */
must_use int state_encode_labels(struct arena *a, const struct node *n, Orlop__KeyValue ***ret,
                                 size_t *ret_n);

/* *ret is the caller's (mem_free). -ENOMEM. */
must_use int state_encode(const struct state *s, uint8_t **ret, size_t *ret_len);

/* Decodes into an empty S (state_init), without notifying its observer. On failure, discard S with state_fini().
 * -EBADMSG: the data is corrupt. */
must_use int state_decode(struct state *s, const uint8_t *data, size_t len, struct err *err);

/* The same for a backup, which may come from another log: indexes are clamped to IDX. */
must_use int state_decode_as_of(struct state *s, uint64_t idx, const uint8_t *data, size_t len,
                                struct err *err);

/* Loads one task into S, which must already have the task's revision. */
must_use int state_decode_task(struct state *s, const Orlop__SnapshotTask *m, struct err *err);

/* Raft's snapshots also carry the journal (scheduler/problems/README.md). The caller frees *RET_JOURNAL. */
must_use int state_encode_with_journal(const struct state *s, ProtobufCBinaryData journal,
                                       uint8_t **ret, size_t *ret_len);
must_use int state_decode_with_journal(struct state *s, const uint8_t *data, size_t len,
                                       ProtobufCBinaryData *ret_journal, struct err *err);

#endif
