// SPDX-License-Identifier: Apache-2.0
/* ROUTE_STATS: sums the counters of all route nodes. */
#include <errno.h>

#include "api.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/model/request_counts.h"
#include "proto/model/series.h"
#include "scheduler/api/scope.h"
#include "scheduler/features/ingress/state/ingress_config.h"
#include "scheduler/state/apps/names.h"

static_assert((int) SERIES_LONG_POINTS <= (int) REQUEST_STEPS, "both histories use the same lists");

struct route_sum {
    Orlop__RouteStats out;
    struct request_counts total;
    struct revision_counts revisions[REQUEST_REVISIONS];
    struct { /* allocated only for a request with a history */
        uint64_t requests[REQUEST_STEPS], errors[REQUEST_STEPS], latency_ms[REQUEST_STEPS];
    } steps[];
};

struct stats_call {
    Orlop__RouteStatsRequest request;
    struct map sums; /* "APP SERVICE ROUTE" -> struct route_sum, in the arena */
    const char *missing[ROUTE_NODES_MAX];
    size_t n_missing;
    struct series_window window;                /* with `hours` */
    protobuf_c_boolean measured[REQUEST_STEPS]; /* by any node */
    protobuf_c_boolean missed[REQUEST_STEPS];   /* by any node, wholly or in part */
    bool truncated;
};

static bool has_history(const struct stats_call *call) {
    return call->request.history || call->request.hours;
}

/* NULL: the response is full, or the arena is exhausted. */
static struct route_sum *get_or_add_route_sum(struct gather *g, const Orlop__RouteStats *m) {
    struct stats_call *call = g->ctx;
    auto_free char *key = mem_printf("%s %s %s", m->app, m->service, m->route);
    struct route_sum *sum = key ? map_get(&call->sums, key) : NULL;
    if (sum) return sum;
    if (map_len(&call->sums) == (has_history(call) ? ROUTE_HISTORIES_MAX : ROUTES_MAX)) {
        call->truncated = true;
        return NULL;
    }

    sum = arena_alloc(&g->arena, sizeof *sum + has_history(call) * sizeof *sum->steps);
    if (!key || !sum || map_set(&call->sums, key, sum) < 0) {
        g->arena.exhausted = true;
        return NULL;
    }
    orlop__route_stats__init(&sum->out);
    sum->out.app = arena_strdup(&g->arena, tenant_bare(m->app));
    sum->out.service = arena_strdup(&g->arena, m->service);
    sum->out.route = arena_strdup(&g->arena, m->route);
    return sum;
}

static void add_time_series(uint64_t sum[static REQUEST_STEPS], const uint64_t *v, size_t n) {
    for (size_t i = 0; i < n && i < REQUEST_STEPS; i++) sum[i] += v[i];
}

static void add_stats(struct route_sum *sum, const Orlop__RouteStats *m) {
    request_counts_merge(&sum->total, m->total);
    for (size_t i = 0; i < m->n_revisions; i++) {
        const Orlop__RevisionStats *from = m->revisions[i];
        struct revision_counts *to = revision_counts_get(sum->revisions, from->revision);
        if (!to) continue;
        request_counts_merge(&to->counts, from->total);
        if (from->last_unix_ms > to->last_ms) to->last_ms = from->last_unix_ms;
    }
}

static void add_history(struct route_sum *sum, const Orlop__RouteStats *m) {
    add_time_series(sum->steps->requests, m->step_requests, m->n_step_requests);
    add_time_series(sum->steps->errors, m->step_errors, m->n_step_errors);
    add_time_series(sum->steps->latency_ms, m->step_latency_sum_ms, m->n_step_latency_sum_ms);
}

/* LIST NULL: the node has not responded. */
static void add_coverage(struct stats_call *call, const Orlop__RouteStatsList *list) {
    for (size_t i = 0; i < REQUEST_STEPS; i++) {
        const bool measured = list && i < list->n_step_measured && list->step_measured[i];
        const bool in_part = list && i < list->n_step_incomplete && list->step_incomplete[i];
        call->measured[i] |= measured;
        call->missed[i] |= !measured || in_part;
    }
}

static void on_node_stats(struct gather *g, const char *node, const void *message) {
    struct stats_call *call = g->ctx;
    const Orlop__RouteStatsList *list = message;
    add_coverage(call, list);
    if (list && list->truncated) call->truncated = true;
    if (!list) call->missing[call->n_missing++] = arena_strdup(&g->arena, node);
    for (size_t i = 0; list && i < list->n_routes && !g->arena.exhausted; i++) {
        const Orlop__RouteStats *m = list->routes[i];
        /* The history includes routes that no longer exist. */
        if (!names_app(call->request.app, m->app) ||
            (!call->request.hours && !traffic_route_of(&g->sched->state, m)))
            continue;
        struct route_sum *sum = get_or_add_route_sum(g, m);
        if (sum) add_stats(sum, m);
        if (sum && has_history(call)) add_history(sum, m);
    }
}

static Orlop__RouteStats *encode_sum(struct route_sum *sum, size_t steps, struct arena *a) {
    Orlop__RouteStats *m = &sum->out;
    m->total = request_counts_encode(&sum->total, a);
    revision_counts_encode(sum->revisions, a, m);
    if (!steps) return m;
    m->step_requests = sum->steps->requests;
    m->step_errors = sum->steps->errors;
    m->step_latency_sum_ms = sum->steps->latency_ms;
    m->n_step_requests = m->n_step_errors = m->n_step_latency_sum_ms = steps;
    return m;
}

static void respond_stats(struct gather *g) {
    struct stats_call *call = g->ctx;
    Orlop__RouteStatsList m = ORLOP__ROUTE_STATS_LIST__INIT;
    const size_t steps = call->request.hours     ? call->window.points
                         : call->request.history ? REQUEST_STEPS
                                                 : 0;
    void *sum;
    m.routes = arena_alloc(&g->arena, (map_len(&call->sums) + 1) * sizeof *m.routes);
    for (size_t i = 0; m.routes && map_next(&call->sums, &i, NULL, &sum);)
        m.routes[m.n_routes++] = encode_sum(sum, steps, &g->arena);
    m.step_ms = REQUEST_STEP_MS;
    m.first_unix_ms =
        (call->request.now_unix_ms / REQUEST_STEP_MS - (REQUEST_STEPS - 1)) * REQUEST_STEP_MS;
    if (call->request.hours) {
        m.step_ms = call->window.step_ms;
        m.first_unix_ms = call->window.first * SERIES_LONG_STEP_MS;
    }

    const int64_t node_removed_ms = ingress_settings(&g->sched->state)->node_removed_unix_ms;
    protobuf_c_boolean incomplete[REQUEST_STEPS];
    for (size_t i = 0; i < steps; i++) {
        const bool had_removed_node = m.first_unix_ms + (int64_t) i * m.step_ms < node_removed_ms;
        incomplete[i] = call->measured[i] && (call->missed[i] || had_removed_node);
    }

    m.step_measured = call->measured;
    m.step_incomplete = incomplete;
    m.n_step_measured = m.n_step_incomplete = steps;
    m.truncated = call->truncated;
    m.missing_nodes = call->missing;
    m.n_missing_nodes = call->n_missing;
    if (g->arena.exhausted)
        bus_fail(g->client, -ENOMEM, "out of memory");
    else
        bus_respond_pb(g->client, &m.base);
}

static void stats_call_fini(struct gather *g) {
    map_fini(&((struct stats_call *) g->ctx)->sums);
}

void api__route_stats(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct gather_ops ops = {sizeof(struct stats_call), on_node_stats, respond_stats,
                                          stats_call_fini};
    const Orlop__RouteStatsRequest *q = (const void *) req;
    if (q->hours > SERIES_LONG_HOURS) {
        bus_fail(stream, -EINVAL, "the history has at most %d hours", SERIES_LONG_HOURS);
        return;
    }
    struct gather *g = gather_open(s, stream, q->app, &ops);
    if (!g) return;
    struct stats_call *call = g->ctx;
    orlop__route_stats_request__init(&call->request);
    call->request.app = arena_strdup(&g->arena, q->app);
    call->request.history = q->history;
    call->request.now_unix_ms = clock_unix_ms();
    call->request.hours = q->hours;
    call->request.since_unix_ms = scope_tenant_start_ms(s, q->app);
    call->window = series_window_of(q->hours, call->request.now_unix_ms, 0);
    traffic_query_proxies(g, ORLOP__TRAFFIC_METHOD__ROUTE_STATS, &call->request.base,
                          &orlop__route_stats_list__descriptor);
}
