// SPDX-License-Identifier: Apache-2.0
/* Plans the swap (swapper.h) that restores an app from a snapshot. A volume and its containers are restored on the
 * volume's current node, other containers on the node with their files. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_ROLLBACK_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_ROLLBACK_H

#include "scheduler/features/snapshots/state/snaps.h"
#include "snapshot_api.pb-c.h"

/* Fills RET's `swap` (except its ID) and `manifest`, in A and borrowing from S. Applies the admission checks of
 * `up`. */
must_use int rollback_plan(struct arena *a, const struct state *s, const Orlop__Snap *m,
                           Orlop__SwapBeginRequest *ret, struct err *why);

/* Reports which containers resumed from saved memory, and why others did not. The texts are in A. */
void rollback_report_resumes(struct arena *a, const struct state *s, const Orlop__Swap *w,
                             Orlop__SwapStatusAnswer *ret);

#endif
