// SPDX-License-Identifier: Apache-2.0
/* The traffic feature: request metrics and logs of routes. */
#include <errno.h>

#include "api.h"
#include "route_errors.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/features/ingress/state/ingress_config.h"
#include "scheduler/features/ingress/state/routes.h"

void traffic_query_proxies(struct gather *g, uint32_t method, const ProtobufCMessage *req,
                           const ProtobufCMessageDescriptor *response) {
    const Orlop__Routing *routing = ingress_settings(&g->sched->state)->routing;
    for (size_t i = 0; i < routing->n_nodes && i < ROUTE_NODES_MAX; i++)
        gather_add_node(g, routing->nodes[i]);
    gather_send(g, method, req, response);
}

const Orlop__Route *traffic_route_of(const struct state *s, const Orlop__RouteStats *m) {
    const struct service *svc = state_service(s, m->app, m->service);
    const struct spec_service *def = svc ? routes_active_definition(svc) : NULL;
    for (size_t i = 0; def && i < def->def->n_routes; i++) {
        const Orlop__Route *r = def->def->routes[i];
        if (str_starts(m->route, r->host) && str_eq(m->route + strlen(r->host), r->path)) return r;
    }
    return NULL;
}

static int add_task_revisions_to_view(const struct service *svc, const struct node *node,
                                      struct arena *a, Orlop__ViewService *out) {
    size_t n = 1;
    (void) node;
    if (!out->n_routes) return 0;
    list_each (it, &svc->tasks) n++;
    Orlop__ViewTraffic *m = pb_new(a, view_traffic);
    if (!m) return -ENOMEM;
    m->addresses = arena_alloc(a, n * sizeof *m->addresses);
    m->revisions = arena_alloc(a, n * sizeof *m->revisions);
    if (!m->addresses || !m->revisions) return -ENOMEM;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        for (size_t i = 0; t->holds && i < t->n_addresses; i++) {
            if (t->addresses[i].network != out->network) continue;
            m->addresses[m->n_addresses++] = t->addresses[i].address;
            m->revisions[m->n_revisions++] = t->spec->revision;
            break;
        }
    }
    out->traffic = m;
    return 0;
}

static const struct method_binding methods[] = {
    {ORLOP__TRAFFIC_METHOD__ROUTE_STATS, .handler = api__route_stats},
    {ORLOP__TRAFFIC_METHOD__ROUTE_LOGS, .handler = api__route_logs},
    {0},
};

const struct feature traffic_feature = {
    .methods = methods,
    .data_size = sizeof(struct route_errors),
    .stop = route_errors_stop,
    .tick = route_errors_tick,
    .app_problems = route_errors_problems,
    .why_service = route_errors_explain,
    .view_service = add_task_revisions_to_view,
};
