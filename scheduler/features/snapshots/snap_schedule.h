// SPDX-License-Identifier: Apache-2.0
/* Scheduled snapshots (x-orlop.snapshot.schedule). An app's services with the same schedule form a series and are
 * captured together. A scheduled time is due if it is after the series' newest snapshot or, without one, the app's
 * last change; so missed runs are caught up once. Each gets TIMETABLE_TRIES attempts, TIMETABLE_AGAIN_S apart. Loop
 * thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_SNAP_SCHEDULE_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_SNAP_SCHEDULE_H

#include "leader.h"

enum { TIMETABLE_TRIES = 3, TIMETABLE_AGAIN_S = 60 };

void timetable_tick(
    struct snapshots *x); /* once a second on the leader, when node states are known */
void timetable_fini(struct snapshots *x);

#endif
