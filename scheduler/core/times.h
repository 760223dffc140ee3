// SPDX-License-Identifier: Apache-2.0
/* scheduler/core/times.h - how much of the loop's time has a tenant had?
 *
 * Role     everybody waits on the one loop, and what a request, a look or a plan costs depends on what the tenant has made.
 *          So it is measured, as processor time of the thread. A tenant has an eighth of the time for each kind, so that
 *          its plans never keep it from saying `down`. While all tenants together take more than three quarters, each has
 *          an equal part of that. Who may ask without limit has no limit here either.
 * Thread   [loop].
 * See      state/shares.h: the sum itself; turns.h and api/requests.h: who waits for it
 */
#ifndef ORLOP_SCHEDULER_CORE_TIMES_H
#define ORLOP_SCHEDULER_CORE_TIMES_H

#include "sched.h"

enum times_kind {
    TIMES_REQUESTS, /* with what its changes take when they are applied */
    TIMES_WAITERS,  /* who follows logs or events, or waits for news */
    TIMES_PLANS,
    TIMES_SWAPS, /* the looks at its rollbacks, clones and moves */
    TIMES__COUNT,
};

/* OF, in all of these: the full name of an app, or "<tenant>@". What is of no tenant is not measured, and never waits. */

/* 0: it may be done now. That it has to wait, an event says, once a minute. */
int64_t times_wait_ms(struct sched *s, const char *of, enum times_kind kind);
void times_take(struct sched *s, const char *of, enum times_kind kind, int64_t spent_ns);

/* What a change takes is known when it has been applied, and all that are on their way are applied in one go: so they are few.
 * False: there are as many. After true, times_arrived. */
enum { TIMES_CHANGES_MAX = 8 };
must_use bool times_depart(struct sched *s, const char *of);
void times_arrived(struct sched *s, const char *of);

/* Around a piece of work, which may free OF. */
struct times_work {
    char of[TENANT_NAME_MAX + 1];
    int64_t began_ns;
};
void times_begin(struct times_work *w, const char *of);
void times_end(struct sched *s, const struct times_work *w, enum times_kind kind);

int64_t times_cpu_ns(void); /* of this thread */
void times_fini(struct sched *s);

#endif
