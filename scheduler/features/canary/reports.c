// SPDX-License-Identifier: Apache-2.0
#include "reports.h"

#include "proto/base/clock.h"
#include "proto/base/str.h"
#include "scheduler/features/ingress/state/ingress_config.h"
#include "scheduler/state/release/canary.h"

enum { REPORT_FRESH_MS = 5000 };

static bool is_plausible(const Orlop__CanaryCounts *c) {
    return c && c->new_errors <= c->new_requests && c->old_errors <= c->old_requests &&
           (c->new_requests | c->old_requests) < UINT64_MAX / ROUTE_NODES_MAX;
}

static const Orlop__CanaryCounts *find_counts(const struct proxy_report *n,
                                              const struct service *svc) {
    const Orlop__NodeCanaries *list = n ? n->message : NULL;
    for (size_t i = 0; list && i < list->n_canaries; i++) {
        const Orlop__NodeCanary *m = list->canaries[i];
        if (m->id == canary_id(svc) && str_eq(m->app, svc->app->name) &&
            str_eq(m->service, svc->name))
            return is_plausible(m->counts) ? m->counts : NULL;
    }
    return NULL;
}

struct canary_tally canary_reports_sum(const struct proxy_reports *r, const struct service *svc) {
    const Orlop__Routing *routing = ingress_settings(svc->app->state)->routing;
    struct canary_tally sum = {.counts = ORLOP__CANARY_COUNTS__INIT};
    const char *down = NULL;
    bool any_up = false;
    for (size_t i = 0; i < routing->n_nodes; i++) {
        const struct node *node = state_node(svc->app->state, routing->nodes[i]);
        const struct proxy_report *n = map_get(&r->nodes, routing->nodes[i]);
        const Orlop__CanaryCounts *c = find_counts(n, svc);
        bool up = node && node->up;
        any_up |= up;
        if (node && !up) down = node->name;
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
    /* The route only looks idle if its clients use the node that does not report. */
    if (!sum.missing && !sum.counts.new_requests) sum.missing = down;
    if (routing->n_nodes && !any_up) sum.missing = routing->nodes[0];
    return sum;
}
