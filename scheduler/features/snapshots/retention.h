// SPDX-License-Identifier: Apache-2.0
/* Which scheduled snapshots expire when the next one is taken. A jump of the clock looks like time switched off, and
 * neither may cost the snapshots from before. So the age that `keep` limits is summed along the series, and a gap in
 * the series counts as one interval of the schedule. Snapshots of a schedule that their services had earlier belong
 * to the series of the present one. The newest snapshot with a copy on each target never expires.
 * Loop thread only. No I/O. See tests/unit/scheduler/features/snapshots/test_snaps.c */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_RETENTION_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_RETENTION_H

#include "scheduler/state/state.h"

/* Sets the `expired_ids` of E, allocated in A, from its snapshot's app and moment, its manifest and POLICY.
 * ELAPSED_MS: the time that has certainly passed since the series' last snapshot, by a monotonic clock. -ENOMEM. */
must_use int retention_choose_expired(const struct state *s, const Orlop__SnapshotPolicy *policy,
                                      int64_t elapsed_ms, struct arena *a, Orlop__EntrySnapAdd *e);

#endif
