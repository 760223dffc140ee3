// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/figures.h - what the replicas of services that scale by themselves have taken lately.
 *
 * Role     the leader's own memory, not of the log: a new one begins without, and so waits a whole window before its
 *          first step. Nodes tell counters; two of one task make a rate. Times are those of entries.
 * Thread   [loop].
 * Limits   one row for each such task and service; figures_forget drops those that nobody has spoken of.
 */
#ifndef ORLOP_SCHEDULER_PLAN_FIGURES_H
#define ORLOP_SCHEDULER_PLAN_FIGURES_H

#include "api.pb-c.h"
#include "scheduler/state/state.h"

enum figure { FIGURE_CPU, FIGURE_MEMORY, FIGURE_REQUESTS, FIGURE__COUNT };
enum {
    FIGURES_EVERY_MS = 5000,
    FIGURES_OFTEN_MS = 1000, /* where a window is shorter than FIGURES_FRESH of the above */
    FIGURES_FRESH = 3,       /* so many periods a figure counts */
};

/* Of a service: thousandths of a processor, bytes, connections a second. */
struct demand {
    double sum[FIGURE__COUNT];
    uint32_t measured;
    uint32_t unknown; /* replicas that are on a node, and have no fresh figures or are not ready */
};

/* What the figures have asked for without a break: scaling.c. */
struct trend {
    uint32_t from, to; /* TO: the smallest step that all of them wanted; FROM: they want none */
    int64_t since_ms, seen_ms;
    char reason[ERR_TEXT_MAX];
};

struct figures {
    struct map tasks;  /* id -> its last counters and rates */
    struct map trends; /* "<app>/<service>" -> struct trend */
};

void figures_fini(struct figures *f); /* and it may be used again */
int64_t figures_period_ms(const Orlop__Autoscale *a);
/* NODE says U. What is not of a task that runs there, and scales, is passed over. -ENOMEM. */
must_use int figures_take(struct figures *f, const struct state *s, const char *node,
                          const Orlop__TaskUsage *u, int64_t now_ms);
void figures_forget(struct figures *f, int64_t now_ms);

/* Of SVC, which scales by itself. */
struct demand figures_demand(const struct figures *f, const struct service *svc, int64_t now_ms);
const struct trend *figures_trend_peek(const struct figures *f, const struct service *svc);
struct trend *figures_trend(struct figures *f, const struct service *svc); /* NULL: no memory */

#endif
