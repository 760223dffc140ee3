// SPDX-License-Identifier: Apache-2.0
/* Coordinates one capture across the selected nodes (see agent/snapshot/README.md). Nothing is logged, so the caller
 * must suspend garbage collection until the state references the trees. DONE runs asynchronously, on the loop
 * thread. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_SNAP_CAPTURE_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_SNAP_CAPTURE_H

#include "scheduler/core/sched.h"
#include "scheduler/features/snapshots/state/selection.h"

struct taking;

/* ERR->code 0: the selection's `snap` now has its parts and timestamp. */
typedef void (*taking_done)(void *ctx, const struct err *err);

/* C must have nodes, and is borrowed until DONE or taking_cancel. ROOM_BYTES: the tenant's remaining quota, or
 * UINT64_MAX. */
must_use int taking_begin(struct sched *s, struct choice *c, uint64_t room_bytes, taking_done done,
                          void *ctx, struct taking **ret, struct err *why);
const char *taking_awaits(const struct taking *t); /* a node that is still in the current step */
void taking_cancel(struct taking *t);              /* only before DONE, which it suppresses */

#endif
