// SPDX-License-Identifier: Apache-2.0
/* Periodic work: the features' ticks, autoscaling (plan/autoscaler.h) and the problem scan. It runs
 * just after each wall clock second, so clock jumps and suspends are noticed promptly. One proposal
 * is in flight at a time. Tenants are charged planning time (core/cpu_budget.h). Loop thread only. */
#ifndef ORLOP_SCHEDULER_PERIODIC_H
#define ORLOP_SCHEDULER_PERIODIC_H

#include "scheduler/fanout/usage_poll.h"

struct plan;

struct periodic {
    struct measure measure;
    struct timer timer;
    size_t from;              /* app position at which the last plan filled up, or 0 */
    uint64_t started_idx;     /* sched.clock_offset_ms at the last tick */
    int64_t patient_until_ms; /* monotonic; grace period for nodes to reconnect */
    int64_t clock_offset_ms;  /* sched.clock_offset_ms at the last tick */
    bool proposing;
};

void periodic_start(struct periodic *x, struct sched *s);
void periodic_plan(struct periodic *x, struct plan *p); /* adds what is due now */
void periodic_close(struct periodic *x);
void periodic_fini(struct periodic *x); /* after the loop has exited */

#endif
