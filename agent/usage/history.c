// SPDX-License-Identifier: Apache-2.0
#include "agent/usage/history.h"

#include <errno.h>
#include <stdlib.h>

#include "agent/metrics/metric_store.h"
#include "agent/usage/counters.h"
#include "agent/usage/ring.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/timer.h"

enum { TIMER_SLACK_MS = 5 }; /* the loop's timers may be a little early */

struct history {
    struct core *core;
    struct usage_ring hour;
    struct metric_store *month;
    struct timer timer;
    bool reading, closing;
    int64_t step; /* the step being sampled */
    struct counters both[2], *now, *before;
};

/* A counter that was reset yields a gap. */
static int64_t rate_of(int64_t now, int64_t before, double seconds) {
    if (before < 0 || now < before) return SERIES_GAP;
    return (int64_t) ((double) (now - before) / seconds + 0.5);
}

/* AT maps each series to its counter index. BEFORE is NULL for the first sample. */
static struct usage_ring_point usage_point_from_counters(const int64_t *now, const int64_t *before,
                                                         const int at[static SERIES_KINDS],
                                                         double seconds) {
    struct usage_ring_point p;
    for (size_t i = 0; i < SERIES_KINDS; i++)
        p.v[i] = i == SERIES_MEMORY ? now[at[i]]
                                    : rate_of(now[at[i]], before ? before[at[i]] : -1, seconds);
    return p;
}

static void store_point(struct history *h, const char *app, const char *service, uint32_t slot,
                        const struct usage_ring_point *p) {
    usage_ring_add(&h->hour, app, service, slot, p);
    metric_store_add(h->month, (struct metric_key){app, service, ""}, h->step * h->hour.step_ms - 1,
                     p->v);
}

static void store_usage_samples(struct history *h) {
    static const int of_node[] = {NODE_COUNTER_BUSY_USEC, NODE_COUNTER_MEMORY_USED_BYTES,
                                  NODE_COUNTER_RECEIVED_BYTES, NODE_COUNTER_SENT_BYTES},
                     of_task[] = {COUNTER_CPU_USEC, COUNTER_WORKING_SET_BYTES,
                                  COUNTER_RECEIVED_BYTES, COUNTER_SENT_BYTES};
    struct counters *now = h->now, *before = h->before;
    double seconds = (double) (now->read_ns - before->read_ns) / 1e9;
    struct map known = {0};
    for (size_t i = 0; i < before->n; i++) /* an allocation failure causes a gap */
        (void) map_set(&known, before->v[i].sandbox, before->v[i].values);
    usage_ring_begin_step(&h->hour, h->step);
    struct usage_ring_point p = usage_point_from_counters(
        now->node, before->read_ns ? before->node : NULL, of_node, seconds);
    store_point(h, "", "", 0, &p);
    for (size_t i = 0; i < now->n; i++) {
        const struct counted *t = &now->v[i];
        p = usage_point_from_counters(t->values, map_get(&known, t->sandbox), of_task, seconds);
        store_point(h, t->app, t->service, t->slot, &p);
    }
    core_set_limit_usage(h->core, NODE_LIMIT_REPLICA_SERIES, map_len(&h->hour.rows),
                         USAGE_RING_ROWS);
    map_fini(&known);
    counters_fini(before);
    *before = (struct counters){0};
    h->before = now;
    h->now = before;
}

static void history_free(struct history *h) {
    timer_stop(&h->timer);
    counters_fini(h->now);
    counters_fini(h->before);
    usage_ring_fini(&h->hour);
    mem_free(h);
}

static void on_sample_timer(void *ctx);

static void schedule_next_sample(struct history *h) {
    int64_t step_ms = h->hour.step_ms;
    uv_update_time(h->core->loop);
    timer_start(&h->timer, h->core->loop, step_ms - clock_unix_ms() % step_ms + TIMER_SLACK_MS,
                on_sample_timer, h);
}

static void read_sample_counters(void *ctx) {
    counters_read(((struct history *) ctx)->now);
}

static void on_counters_read(void *ctx) {
    struct history *h = ctx;
    h->reading = false;
    if (h->closing) {
        history_free(h);
        return;
    }
    store_usage_samples(h);
    schedule_next_sample(h);
}

static void on_sample_timer(void *ctx) {
    struct history *h = ctx;
    h->step = clock_unix_ms() / h->hour.step_ms;
    if (h->core->stop != CORE_RUNS) return; /* a new job would delay the agent's exit */
    h->reading =
        h->step != h->hour.step && counters_list_running_tasks(h->core, "", false, h->now) == 0;
    if (h->reading) {
        core_queue_job(h->core, CORE_QUERIES, "", read_sample_counters, on_counters_read, h);
        return;
    }
    counters_fini(h->now);
    *h->now = (struct counters){0};
    schedule_next_sample(h);
}

int history_new(struct core *core, struct history **ret) {
    struct history *h = mem_zalloc(sizeof *h);
    if (!h) return -ENOMEM;
    h->core = core;
    h->month =
        core_require_alloc(metric_store_new(core, "usage", NODE_LIMIT_SERVICE_SERIES, NULL, NULL));
    h->now = &h->both[0];
    h->before = &h->both[1];
    h->hour.step_ms = series_step_ms();
    h->hour.step = clock_unix_ms() / h->hour.step_ms;
    schedule_next_sample(h);
    *ret = h;
    return 0;
}

void history_close(struct history *h) {
    if (!h) return;
    h->closing = true;
    metric_store_close(steal_ptr(&h->month));
    if (!h->reading) history_free(h);
}

struct month_query {
    struct metric_query base;
    struct series sums;
    uint32_t rounds[SERIES_LONG_POINTS]; /* how often the node has sampled */
};

/* The average is over the time for which the node ran, so a service that has moved counts once in the cluster's sum. */
static void add_averages(void *ctx, struct metric_key key, const struct metric_sums *points) {
    struct month_query *m = ctx;
    const Orlop__UsageHistoryRequest *q = m->sums.request;
    for (size_t i = 0; !*key.app && i < m->sums.points; i++) m->rounds[i] = points[i].samples;
    if (*key.app ? *q->service && !str_eq(q->service, key.service) : m->base.app != NULL) return;
    Orlop__UsageSeries *to =
        series_get_or_create(&m->sums, (struct series_name){key.app, key.service, "", 0});
    for (enum series_kind kind = 0; to && kind < SERIES_KINDS; kind++)
        for (size_t i = 0; i < m->sums.points; i++) {
            const double unit = kind == SERIES_CPU ? 1000 : 1;
            if (m->rounds[i] && points[i].known & 1U << kind)
                series_add_saturating(
                    &series_values_of_kind(to, kind)[i],
                    (int64_t) (points[i].values[kind] / m->rounds[i] / unit + 0.5));
        }
}

static void month_query_fini(struct metric_query *q) {
    series_fini(&((struct month_query *) (void *) q)->sums);
}

static void query_long_term_history(const struct history *h,
                                    const Orlop__UsageHistoryRequest *request,
                                    struct bus_stream *s) {
    struct month_query *m = core_require_alloc(mem_zalloc(sizeof *m));
    arena_init(&m->base.arena, (size_t) 2 * SERIES_BYTES);
    const Orlop__UsageHistoryRequest *q =
        core_require_alloc(arena_copy(&m->base.arena, &request->base));
    series_init_window(&m->sums, q, &m->base.arena);
    m->base.app = q->by == ORLOP__USAGE_HISTORY_REQUEST__BY__NODES ? NULL : q->app;
    m->base.window = series_window_of(q->hours, q->now_unix_ms, q->since_unix_ms);
    m->base.visit = add_averages;
    m->base.response = &m->sums.answer.base;
    m->base.fini = month_query_fini;
    metric_store_query(h->month, &m->base, s);
}

void history_handle_request(const struct history *h, struct bus_stream *s, const uint8_t *body,
                            size_t len) {
    struct arena a;
    struct series sums;
    arena_init(&a, SERIES_BYTES);
    const Orlop__UsageHistoryRequest *q =
        arena_unpack(&a, &orlop__usage_history_request__descriptor, body, len);
    if (q && q->hours) {
        query_long_term_history(h, q, s);
    } else if (q) {
        usage_ring_query(&h->hour, q, &a, &sums);
        bus_respond_pb(s, &sums.answer.base);
        series_fini(&sums);
    } else {
        bus_fail(s, EBADMSG, "malformed request");
    }
    arena_fini(&a);
}
