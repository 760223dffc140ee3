// SPDX-License-Identifier: Apache-2.0
/* Removes the temporary snapshots of interrupted clients (proto/model/snapshot_names.h). Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_TEMPORARY_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_TEMPORARY_H

#include "leader.h"

/* Restarts the timeout of M, if it is temporary. */
void temporary_reset_idle_deadline(struct snapshots *x, const Orlop__Snap *m);
void temporary_tick(struct snapshots *x, int64_t mono_ms);
void temporary_fini(struct snapshots *x);
/* Proposes the removal of M. The caller repeats this while M exists. */
void temporary_propose_snapshot_removal(struct sched *s, const Orlop__Snap *m);

#endif
