// SPDX-License-Identifier: Apache-2.0
/* Coordinates one capture across the selected nodes (see agent/snapshot/README.md). Nothing is logged, so the caller
 * must suspend garbage collection until the state references the trees. DONE runs asynchronously, on the loop
 * thread. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_SNAP_CAPTURE_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_SNAP_CAPTURE_H

#include "scheduler/core/sched.h"
#include "scheduler/features/snapshots/state/selection.h"

#define SNAP_BIND_UNSUPPORTED                                                                      \
    "it is a special file, contains Orlop's state, or is a symlink or mount point inside another " \
    "bind mount"

struct snap_capture;

/* ERR->code 0: the selection's `snap` now has its parts and timestamp. */
typedef void (*snap_capture_done)(void *ctx, const struct err *err);

/* C must have nodes, and is borrowed until DONE or snap_capture_cancel. ROOM_BYTES: the tenant's remaining quota, or
 * UINT64_MAX. */
must_use int snap_capture_begin(struct sched *s, struct choice *c, uint64_t room_bytes,
                                snap_capture_done done, void *ctx, struct snap_capture **ret,
                                struct err *why);
/* For the swap MOVE: captures C without freezing, straight into the store of node TO, which is borrowed like C. */
must_use int snap_capture_stream(struct sched *s, struct choice *c, const char *to, uint64_t move,
                                 snap_capture_done done, void *ctx, struct snap_capture **ret,
                                 struct err *why);
const char *snap_capture_awaited_node(
    const struct snap_capture *t);                /* a node that is still in the current step */
void snap_capture_cancel(struct snap_capture *t); /* only before DONE, which it suppresses */

#endif
