// SPDX-License-Identifier: Apache-2.0
/* Compatibility layer for libraft 0.15 (Debian 12) and 0.22 (Debian 13). All version checks are here. Loop thread
 * only. */
#ifndef ORLOP_SCHEDULER_LIBRAFT_H
#define ORLOP_SCHEDULER_LIBRAFT_H

#include <raft.h>

/* Overrides defaults that differ in 0.22. Call after raft_init(). */
void libraft_configure(struct raft *raft);

/* Put BUFS into the log, in order; REQS has room for N. 0 = raft has all of them, and calls CB for at
 * least one of REQS. RAFT_NOTLEADER: it has none of them. Anything else: some may be written. */
int libraft_apply(struct raft *raft, struct raft_apply *reqs, const struct raft_buffer *bufs,
                  unsigned n, raft_apply_cb cb);

/* Runs pending completion callbacks, which 0.22 defers to the loop. */
void libraft_run_completions(struct raft *raft);

/* Message fields that differ between the versions. */
struct libraft_extra {
    unsigned version, features, capacity;
    bool pre_vote; /* of the result of a vote */
};
struct libraft_extra libraft_extra(const struct raft_message *m);
void libraft_set_extra(struct raft_message *m, const struct libraft_extra *e);

#endif
