// SPDX-License-Identifier: Apache-2.0
/* Copies a snapshot to another node or an object store, on request or for services with `copies`. The store's
 * credentials go to a node that has all trees, or else to a scheduler node. Each object has its own key, wrapped
 * with the cluster key, which stays on the schedulers. Loop thread only.
 * REPLICATION_AT_ONCE background copies run at a time. After its time slice a copy continues, but blocks only its own
 * app. A failure emits an event and is retried with back-off from a minute to an hour, in short slices so that one
 * node cannot starve the others. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_REPLICATION_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_REPLICATION_H

#include "leader.h"

enum { REPLICATION_AT_ONCE = 2, REPLICATION_TURN_MS = 600000, REPLICATION_LATER_TURN_MS = 10000 };

/* TO: see snap_copy_is_valid_target. STREAM gets a SnapInfo, and may cancel. */
void replication_begin(struct snapshots *x, const Orlop__Snap *m, const char *to,
                       struct bus_stream *stream);
/* Starts a background copy, unless TO has M, is getting it, or has failed to recently. True: it has started one. */
bool replication_start_if_needed(struct snapshots *x, const Orlop__Snap *m, const char *to);
bool replication_is_running(const struct snapshots *x, const Orlop__Snap *m, const char *to);
/* Why the latest automatic copy of M to TO has failed; NULL: none has. */
const char *replication_failure(const struct snapshots *x, const Orlop__Snap *m, const char *to);
/* Fails if the node or secret that TO names is missing or malformed. */
must_use int replication_check_target(const struct state *s, const char *to, struct err *why);
void replication_tick(struct snapshots *x,
                      int64_t mono_ms); /* on the leader, once node states are known */
void replication_forget_failed_copies(
    struct snapshots *x); /* forgets the failures, on losing leadership */

#endif
