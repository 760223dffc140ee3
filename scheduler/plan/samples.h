// SPDX-License-Identifier: Apache-2.0
/* Recent resource usage of autoscaled services. Event loop only.
 * Nodes report counters, and two samples of a task give a rate. Timestamps are log time. The samples are not
 * replicated, so a new leader waits a full window before it scales. samples_expire() drops stale rows. */
#ifndef ORLOP_SCHEDULER_PLAN_SAMPLES_H
#define ORLOP_SCHEDULER_PLAN_SAMPLES_H

#include "api.pb-c.h"
#include "scheduler/state/state.h"

enum sample_kind { SAMPLE_CPU, SAMPLE_MEMORY, SAMPLE_REQUESTS, SAMPLE__COUNT };
enum {
    SAMPLES_EVERY_MS = 5000,
    SAMPLES_OFTEN_MS = 1000, /* for windows shorter than SAMPLES_FRESH normal periods */
    SAMPLES_FRESH = 3,       /* periods for which a sample is valid */
};

/* A service's total usage: millicores, bytes, connections per second. */
struct demand {
    double sum[SAMPLE__COUNT];
    uint32_t measured;
    uint32_t unknown; /* assigned replicas that are not ready or have no recent metrics */
};

/* An uninterrupted series of scaling recommendations (autoscaler.c). */
struct trend {
    uint32_t from, to; /* TO is the smallest step recommended; equal to FROM if none */
    int64_t since_ms, seen_ms;
    char reason[ERR_TEXT_MAX];
};

struct samples {
    struct map tasks;  /* id -> its last counters and rates */
    struct map trends; /* "<app>/<service>" -> struct trend */
};

void samples_fini(struct samples *f); /* F remains usable */
int64_t samples_period_ms(const Orlop__Autoscale *a);
/* Records sample U from NODE. Ignores it unless the task runs there and is autoscaled. -ENOMEM. */
must_use int samples_record(struct samples *f, const struct state *s, const char *node,
                            const Orlop__TaskUsage *u, int64_t now_ms);
void samples_expire(struct samples *f, int64_t now_ms);

/* SVC must be autoscaled. */
struct demand samples_sum_service_usage(const struct samples *f, const struct service *svc,
                                        int64_t now_ms);
const struct trend *samples_trend_peek(const struct samples *f, const struct service *svc);
struct trend *samples_trend(struct samples *f, const struct service *svc); /* NULL: out of memory */

#endif
