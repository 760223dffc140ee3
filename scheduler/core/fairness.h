// SPDX-License-Identifier: Apache-2.0
/* Fair scheduling of waiters and planner runs. Tenants over their CPU budget (cpu_budget.h) are deferred, and an app that
 * fills every plan cannot starve others. Deferred work runs first next time. Loop thread only. */
#ifndef ORLOP_SCHEDULER_CORE_FAIRNESS_H
#define ORLOP_SCHEDULER_CORE_FAIRNESS_H

#include "sched.h"

struct plan;

/* Runs all waiters, and sets sched.look_ms for deferred ones. */
void fairness_run_waiters(struct sched *s);
/* Runs only W: now, or as soon as its budget allows. */
void fairness_run_waiter(struct sched *s, struct sched_waiter *w);
/* Plans the dirty apps. Those that do not fit into P stay dirty; deferred ones get a wake-up time. */
void fairness_plan_dirty_apps(struct sched *s, struct plan *p);

#endif
