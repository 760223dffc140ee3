// SPDX-License-Identifier: Apache-2.0
/* Recent resource usage of autoscaled services. Event loop only.
 * Nodes report counters, and two samples of a task give a rate. Timestamps are log time. The samples are not
 * replicated, so a new leader waits a full window before it scales. figures_forget() drops stale rows. */
#ifndef ORLOP_SCHEDULER_PLAN_SAMPLES_H
#define ORLOP_SCHEDULER_PLAN_SAMPLES_H

#include "api.pb-c.h"
#include "scheduler/state/state.h"

enum figure { FIGURE_CPU, FIGURE_MEMORY, FIGURE_REQUESTS, FIGURE__COUNT };
enum {
    FIGURES_EVERY_MS = 5000,
    FIGURES_OFTEN_MS = 1000, /* for windows shorter than FIGURES_FRESH normal periods */
    FIGURES_FRESH = 3,       /* periods for which a sample is valid */
};

/* A service's total usage: millicores, bytes, connections per second. */
struct demand {
    double sum[FIGURE__COUNT];
    uint32_t measured;
    uint32_t unknown; /* assigned replicas that are not ready or have no recent metrics */
};

/* An uninterrupted series of scaling recommendations (autoscaler.c). */
struct trend {
    uint32_t from, to; /* TO is the smallest step recommended; equal to FROM if none */
    int64_t since_ms, seen_ms;
    char reason[ERR_TEXT_MAX];
};

struct figures {
    struct map tasks;  /* id -> its last counters and rates */
    struct map trends; /* "<app>/<service>" -> struct trend */
};

void figures_fini(struct figures *f); /* F remains usable */
int64_t figures_period_ms(const Orlop__Autoscale *a);
/* Records sample U from NODE. Ignores it unless the task runs there and is autoscaled. -ENOMEM. */
must_use int figures_take(struct figures *f, const struct state *s, const char *node,
                          const Orlop__TaskUsage *u, int64_t now_ms);
void figures_forget(struct figures *f, int64_t now_ms);

/* SVC must be autoscaled. */
struct demand figures_demand(const struct figures *f, const struct service *svc, int64_t now_ms);
const struct trend *figures_trend_peek(const struct figures *f, const struct service *svc);
struct trend *figures_trend(struct figures *f, const struct service *svc); /* NULL: out of memory */

#endif
