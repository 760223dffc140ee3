// SPDX-License-Identifier: Apache-2.0
/* Sends the volumes of a planned failover as patches against the standby's ready copy (runtime/snapshot/patch.h), without
 * freezing. The caller suspends garbage collection on both nodes. DONE runs asynchronously, on the loop thread. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_FAILOVER_PATCHES_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_FAILOVER_PATCHES_H

#include "snap_capture.h"

struct failover_patches;

/* Whether the volumes of the move W can be sent so in its current phase. */
bool failover_patches_are_possible(const struct state *s, const Orlop__Swap *w);
/* Borrows W. On success, the standby node has the patches, and the volumes' fills name them until *RET is freed. */
must_use int failover_patches_send(struct sched *s, Orlop__Swap *w, snap_capture_done done,
                                   void *ctx, struct failover_patches **ret, struct err *why);
void failover_patches_free(struct failover_patches *p); /* suppresses DONE; NULL allowed */

#endif
