// SPDX-License-Identifier: Apache-2.0
/* Per-tenant budget of the loop thread's CPU time (the accounting is in state/shares.h). A tenant gets one eighth
 * for each kind of work, so its planning cannot block its own `down`. While all tenants together use more than three
 * quarters, they share that equally. Tenants without a request rate limit are exempt. Loop thread only. */
#ifndef ORLOP_SCHEDULER_CORE_CPU_BUDGET_H
#define ORLOP_SCHEDULER_CORE_CPU_BUDGET_H

#include "sched.h"

enum times_kind {
    TIMES_REQUESTS, /* including applying their writes */
    TIMES_WAITERS,  /* log and event followers, and watches */
    TIMES_PLANS,
    TIMES_SWAPS, /* rollbacks, clones and moves */
    TIMES__COUNT,
};

/* OF is always an app's full name or "<tenant>@". Work outside tenants is neither measured nor throttled. */

/* Returns the required delay, or 0. Throttling emits an event at most once a minute. */
int64_t times_wait_ms(struct sched *s, const char *of, enum times_kind kind);
void times_take(struct sched *s, const char *of, enum times_kind kind, int64_t spent_ns);

/* Limits writes in flight, since their cost is only known once applied. False: at the limit. After true, call
 * times_arrived. */
enum { TIMES_CHANGES_MAX = 8 };
must_use bool times_depart(struct sched *s, const char *of);
void times_arrived(struct sched *s, const char *of);

/* Measures a piece of work, which may free OF. */
struct times_work {
    char of[TENANT_NAME_MAX + 1];
    int64_t began_ns;
};
void times_begin(struct times_work *w, const char *of);
void times_end(struct sched *s, const struct times_work *w, enum times_kind kind);

int64_t times_cpu_ns(void); /* of this thread */
void times_fini(struct sched *s);

#endif
