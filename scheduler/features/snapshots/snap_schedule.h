// SPDX-License-Identifier: Apache-2.0
/* Scheduled snapshots (x-orlop.snapshot.schedule). An app's services with the same schedule form a series and are
 * captured together. A scheduled time is due if it is after the series' newest snapshot or, without one, the app's
 * last change; so missed runs are caught up once. Each gets SNAP_SCHEDULE_TRIES attempts, SNAP_SCHEDULE_AGAIN_S apart. Loop
 * thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_SNAP_SCHEDULE_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_SNAP_SCHEDULE_H

#include "leader.h"

enum { SNAP_SCHEDULE_TRIES = 3, SNAP_SCHEDULE_AGAIN_S = 60 };

void snap_schedule_tick(
    struct snapshots *x); /* once a second on the leader, when node states are known */
/* Why the latest attempt after LAST, the series' newest snapshot (may be NULL), has failed; NULL: none has. */
const char *snap_schedule_failure(const struct snapshots *x, const char *app, const char *schedule,
                                  const Orlop__Snap *last);
void snap_schedule_fini(struct snapshots *x);

#endif
