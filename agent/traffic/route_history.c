// SPDX-License-Identifier: Apache-2.0
/* The node's own series marks the steps in which requests were counted, so that an idle route is not a gap. Its only
 * value is the number of the agent's starts. */
#include "agent/traffic/route_history.h"

#include <errno.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/validate/route.h"

enum { REQUESTS, ERRORS, LATENCY_MS, RESPONSE_BYTES = 32 << 20 };
enum { AGENT_STARTS };

struct history_query {
    struct metric_query base;
    Orlop__RouteStatsList list;
    protobuf_c_boolean measured[SERIES_LONG_POINTS], incomplete[SERIES_LONG_POINTS];
};

static void store_route_counts(void *ctx, struct request_owner owner, const char *route,
                               struct meter_counts c) {
    const struct route_history *h = ctx;
    const int64_t values[METRIC_VALUES] = {[REQUESTS] = (int64_t) c.requests,
                                           [ERRORS] = (int64_t) c.errors,
                                           [LATENCY_MS] = (int64_t) c.latency_ms};
    metric_store_add(h->store, (struct metric_key){owner.app, owner.service, route},
                     h->collected_ms, values);
}

void route_history_collect(void *history) {
    static const int64_t none[METRIC_VALUES] = {0};
    struct route_history *h = history;
    meters_drain_new_counts(h->meters, store_route_counts, h);
    metric_store_add(h->store, (struct metric_key){"", "", ""}, h->collected_ms, none);
    h->collected_ms = clock_unix_ms();
}

void route_history_start(struct route_history *h, struct core *core, struct meters *meters) {
    h->meters = meters;
    h->started_ms = h->collected_ms = clock_unix_ms();
    h->store = core_require_alloc(
        metric_store_new(core, "routes", NODE_LIMIT_ROUTE_SERIES, route_history_collect, h));
    const int64_t start[METRIC_VALUES] = {[AGENT_STARTS] = 1};
    metric_store_add(h->store, (struct metric_key){"", "", ""}, h->started_ms, start);
}

void route_history_close(struct route_history *h) {
    metric_store_close(h->store);
    h->store = NULL;
}

/* The agent has counted only part of a step in which it started, or after which a gap begins. */
static void mark_incomplete_steps(struct history_query *q, const struct metric_sums *of_node) {
    const size_t n = q->base.window.points;
    for (size_t i = 0; i < n; i++) {
        const bool precedes_gap = of_node[i].samples && i + 1 < n && !of_node[i + 1].samples;
        q->incomplete[i] = of_node[i].values[AGENT_STARTS] > 0 || precedes_gap;
    }
}

static void add_route_to_response(void *ctx, struct metric_key key,
                                  const struct metric_sums *points) {
    struct history_query *q = ctx;
    struct arena *a = &q->base.arena;
    const size_t n = q->base.window.points;
    for (size_t i = 0; i < n; i++) q->measured[i] |= points[i].samples > 0;
    if (!*key.app) {
        mark_incomplete_steps(q, points);
        return;
    }
    q->list.truncated = q->list.n_routes == ROUTE_HISTORIES_MAX;
    if (q->list.truncated) return;
    Orlop__RouteStats *m = arena_alloc(a, sizeof *m);
    uint64_t *lists = arena_alloc(a, 3 * n * sizeof *lists);
    if (!m || !lists) return;
    orlop__route_stats__init(m);
    m->app = arena_strdup(a, key.app);
    m->service = arena_strdup(a, key.service);
    m->route = arena_strdup(a, key.route);
    m->step_requests = lists + REQUESTS * n;
    m->step_errors = lists + ERRORS * n;
    m->step_latency_sum_ms = lists + LATENCY_MS * n;
    m->n_step_requests = m->n_step_errors = m->n_step_latency_sum_ms = n;
    for (size_t i = 0; i < 3 * n; i++) lists[i] = (uint64_t) points[i % n].values[i / n];
    q->list.routes[q->list.n_routes++] = m;
}

void route_history_serve(struct route_history *h, const Orlop__RouteStatsRequest *request,
                         struct bus_stream *s) {
    if (!h->store) {
        bus_fail(s, ENODATA, "this node does not count requests yet");
        return;
    }
    struct history_query *q = core_require_alloc(mem_zalloc(sizeof *q));
    arena_init(&q->base.arena, RESPONSE_BYTES);
    q->base.app = core_require_alloc(arena_strdup(&q->base.arena, request->app));
    q->base.window = series_window_of(request->hours, request->now_unix_ms, request->since_unix_ms);
    q->base.visit = add_route_to_response;
    q->base.response = &q->list.base;
    orlop__route_stats_list__init(&q->list);
    q->list.routes = core_require_alloc(
        arena_alloc(&q->base.arena, ROUTE_HISTORIES_MAX * sizeof *q->list.routes));
    q->list.step_ms = q->base.window.step_ms;
    q->list.step_measured = q->measured;
    q->list.step_incomplete = q->incomplete;
    q->list.n_step_measured = q->list.n_step_incomplete = q->base.window.points;
    metric_store_query(h->store, &q->base, s);
}
