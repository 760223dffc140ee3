// SPDX-License-Identifier: Apache-2.0
/* scheduler/snapshot/timetable.h - snapshots that x-orlop.snapshot.schedule asks for.
 *
 * Role     the services of an app that have the same schedule are one series, taken at one moment. A moment counts that lies
 *          behind the series' newest snapshot, or without one behind the app's last change: so what was missed is made up for, once.
 * Thread   [loop].
 * Limits   one that fails is tried TIMETABLE_TRIES times, TIMETABLE_AGAIN_S apart.
 */
#ifndef ORLOP_SCHEDULER_SNAPSHOT_TIMETABLE_H
#define ORLOP_SCHEDULER_SNAPSHOT_TIMETABLE_H

#include "leader.h"

enum { TIMETABLE_TRIES = 3, TIMETABLE_AGAIN_S = 60 };

void timetable_tick(
    struct snapshots *x); /* once a second, while we lead and have heard of the nodes */
void timetable_fini(struct snapshots *x);

#endif
