// SPDX-License-Identifier: Apache-2.0
/* Per-tenant budget of the loop thread's CPU time (the accounting is in state/shares.h). A tenant gets one eighth
 * for each kind of work, so its planning cannot block its own `down`. While all tenants together use more than three
 * quarters, they share that equally. Tenants without a request rate limit are exempt. Loop thread only. */
#ifndef ORLOP_SCHEDULER_CORE_CPU_BUDGET_H
#define ORLOP_SCHEDULER_CORE_CPU_BUDGET_H

#include "sched.h"

enum cpu_budget_kind {
    CPU_BUDGET_REQUESTS, /* including applying their writes */
    CPU_BUDGET_WAITERS,  /* log and event followers, and watches */
    CPU_BUDGET_PLANS,
    CPU_BUDGET_SWAPS, /* rollbacks, clones and moves */
    CPU_BUDGET__COUNT,
};

/* OF is always an app's full name or "<tenant>@". Work outside tenants is neither measured nor throttled. */

/* Returns the required delay, or 0. Throttling emits an event at most once a minute. */
int64_t cpu_budget_wait_ms(struct sched *s, const char *of, enum cpu_budget_kind kind);
void cpu_budget_charge(struct sched *s, const char *of, enum cpu_budget_kind kind,
                       int64_t spent_ns);

/* Limits writes in flight, since their cost is only known once applied. False: at the limit. After true, call
 * cpu_budget_release_write_slot. */
enum { CPU_BUDGET_CHANGES_MAX = 8 };
must_use bool cpu_budget_acquire_write_slot(struct sched *s, const char *of);
void cpu_budget_release_write_slot(struct sched *s, const char *of);

/* Measures a piece of work, which may free OF. */
struct cpu_budget_work {
    struct tenant_id tenant;
    int64_t began_ns;
};
void cpu_budget_begin(struct cpu_budget_work *w, const char *of);
void cpu_budget_end(struct sched *s, const struct cpu_budget_work *w, enum cpu_budget_kind kind);

int64_t cpu_budget_thread_cpu_ns(void); /* this thread's CPU time */
void cpu_budget_fini(struct sched *s);

#endif
