// SPDX-License-Identifier: Apache-2.0
/* scheduler/periodic.h - what the leader does because time has passed: jobs that are due, steps of services that scale, snapshots.
 *
 * Role     just after each full second of the wall clock it asks plan/due.h and plan/scaling.h, and proposes what they say.
 *          No timer is set for a far moment: so a clock that jumps, or a machine that has slept, is noticed within a second.
 * Thread   [loop].
 * Limits   one proposal in the log at a time; a tenant's part counts as time for its plans (core/times.h), and an app of a
 *          tenant gets PERIODIC_TENANT_RUNS runs a second.
 */
#ifndef ORLOP_SCHEDULER_PERIODIC_H
#define ORLOP_SCHEDULER_PERIODIC_H

#include "scheduler/session/measure.h"
#include "scheduler/snapshot/snapshots.h"

enum { PERIODIC_TENANT_RUNS = 8 };

struct plan;

struct periodic {
    struct measure measure;
    struct snapshots snapshots;
    uv_timer_t timer;
    size_t from;          /* the place among the apps where the last plan was full; 0: it was not */
    uint64_t started_idx; /* the scheduler's, at the last look */
    int64_t patient_until_ms; /* with nodes that it has not heard since; monotonic */
    int64_t clock_offset_ms;  /* the scheduler's, at the last tick */
    bool proposing;
};

void periodic_start(struct periodic *x, struct sched *s);
void periodic_plan(struct periodic *x, struct plan *p); /* adds what is due now */
void periodic_close(struct periodic *x);
void periodic_fini(struct periodic *x); /* after the loop has run out */

#endif
