// SPDX-License-Identifier: Apache-2.0
#include "reports.h"

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/fanout/node_call.h"
#include "scheduler/features/ingress/state/ingress_config.h"
#include "scheduler/state/canary.h"

enum { REPORT_BYTES = 1 << 20, REPORT_TIMEOUT_MS = 10000, REPORT_FRESH_MS = 5000 };

struct node_report {
    struct node_call *call;
    struct arena arena;
    const Orlop__NodeCanaries *last; /* NULL: none yet */
    int64_t received_ms;
};

static void on_report(void *ctx, struct node_call *call, const void *message) {
    struct node_report *n = ctx;
    (void) call;
    if (!message) return;
    arena_fini(&n->arena);
    arena_init(&n->arena, REPORT_BYTES);
    n->last = arena_copy(&n->arena, message);
    n->received_ms = clock_mono_ms();
}

static struct node_report *report_of(struct canary_reports *r, const char *node) {
    struct node_report *n = map_get(&r->nodes, node);
    if (n || !(n = mem_zalloc(sizeof *n))) return n;
    arena_init(&n->arena, REPORT_BYTES);
    if (map_set(&r->nodes, node, n) == 0) return n;
    mem_free(n);
    return NULL;
}

void canary_reports_poll(struct canary_reports *r, struct sched *s) {
    static const struct node_call_ops ops = {.type = &orlop__node_canaries__descriptor,
                                             .decode_bytes = REPORT_BYTES,
                                             .response = on_report};
    const Orlop__Empty request = ORLOP__EMPTY__INIT;
    const Orlop__Routing *routing = ingress_settings(&s->state)->routing;
    for (size_t i = 0; i < routing->n_nodes; i++) {
        struct node_report *n = report_of(r, routing->nodes[i]);
        if (n && !n->call &&
            node_call_start(s, routing->nodes[i], ORLOP__TRAFFIC_METHOD__NODE_CANARIES,
                            &request.base, &ops, n, &n->call) == 0)
            node_call_set_timeout(s, n->call, REPORT_TIMEOUT_MS);
    }
}

static bool is_plausible(const Orlop__CanaryCounts *c) {
    return c && c->new_errors <= c->new_requests && c->old_errors <= c->old_requests &&
           (c->new_requests | c->old_requests) < UINT64_MAX / ROUTE_NODES_MAX;
}

static const Orlop__CanaryCounts *find_counts(const struct node_report *n,
                                              const struct service *svc) {
    for (size_t i = 0; n && n->last && i < n->last->n_canaries; i++) {
        const Orlop__NodeCanary *m = n->last->canaries[i];
        if (m->id == canary_id(svc) && str_eq(m->app, svc->app->name) &&
            str_eq(m->service, svc->name))
            return is_plausible(m->counts) ? m->counts : NULL;
    }
    return NULL;
}

struct canary_tally canary_reports_sum(const struct canary_reports *r, const struct service *svc) {
    const Orlop__Routing *routing = ingress_settings(svc->app->state)->routing;
    struct canary_tally sum = {.counts = ORLOP__CANARY_COUNTS__INIT};
    bool any_up = false;
    for (size_t i = 0; i < routing->n_nodes; i++) {
        const struct node *node = state_node(svc->app->state, routing->nodes[i]);
        const struct node_report *n = map_get(&r->nodes, routing->nodes[i]);
        const Orlop__CanaryCounts *c = find_counts(n, svc);
        bool up = node && node->up;
        any_up |= up;
        if (up && (!c || clock_mono_ms() - n->received_ms > REPORT_FRESH_MS))
            sum.missing = node->name;
        if (!c) continue;
        sum.known = true;
        sum.counts.new_requests += c->new_requests;
        sum.counts.new_errors += c->new_errors;
        sum.counts.old_requests += c->old_requests;
        sum.counts.old_errors += c->old_errors;
        sum.counts.redispatched += c->redispatched;
    }
    if (routing->n_nodes && !any_up) sum.missing = routing->nodes[0];
    return sum;
}

void canary_reports_clear(struct canary_reports *r) {
    void *value;
    for (size_t i = 0; map_next(&r->nodes, &i, NULL, &value);) {
        struct node_report *n = value;
        node_call_cancel(n->call);
        arena_fini(&n->arena);
        mem_free(n);
    }
    map_fini(&r->nodes);
}
