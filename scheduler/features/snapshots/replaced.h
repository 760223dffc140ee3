// SPDX-License-Identifier: Apache-2.0
/* Saves the data that a restore replaces as the snapshot Swap.keep_as. A first capture at the end of STAGING copies
 * most of it while the app runs, and finds a lack of space before any downtime. The second, at the end of STOPPING,
 * adds the last writes and is recorded. A new leader repeats the current capture. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_REPLACED_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_REPLACED_H

#include "leader.h"
#include "snapshot_api.pb-c.h"

struct replaced;

/* Sets RET's `keep_as` and `keep_risk` for the planned swap W. Allocates in A. */
void replaced_plan_pre_restore_snapshot(struct sched *s, struct arena *a, const Orlop__Swap *w,
                                        Orlop__SnapRollbackPlan *ret);

/* NULL if W's current phase needs no capture. */
struct replaced *replaced_snapshot_begin(struct snapshots *x, const Orlop__Swap *w);
/* Call this when the phase is otherwise complete. Sets WAITING, FAILED or, once the phase may end, neither. */
void replaced_snapshot_poll(struct replaced *k, const Orlop__Swap *w, struct err *waiting,
                            struct err *failed);
void replaced_snapshot_end(struct replaced *k); /* NULL allowed */

#endif
