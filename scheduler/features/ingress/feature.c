// SPDX-License-Identifier: Apache-2.0
/* The ingress feature: HTTP routes to services, and their certificates. */

#include "certificates.h"
#include "own_routes.h"
#include "proto/platform/host_programs.h"
#include "proto/validate/route_options.h"
#include "route_status.h"
#include "scheduler/api/why.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/problems/derive.h"
#include "scheduler/problems/limits.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/rules.h"
#include "state/acme_settings.h"
#include "state/ingress_config.h"
#include "state/routes.h"
#include "view_routes.h"

enum { PROXY_FAULT_CONFIRM_MS = 5000 }; /* the agent retries every second */

static void tick_ingress(struct sched *s, bool) {
    certificates_tick(feature_data(s, &ingress_feature), s);
}

static void stop_ingress(struct sched *s) {
    certificates_close(feature_data(s, &ingress_feature));
}

static bool has_routes_in(const struct spec *spec, const struct service *svc) {
    const struct spec_service *def = spec_find(spec, svc->name);
    return def && def->def->n_routes;
}

/* A route change replaces no container, so `up` waits for the proxies separately. */
static bool route_change_is_unacked(const struct describe *d, const struct service *svc) {
    const struct app *a = svc->app;
    bool any = has_routes_in(a->spec, svc) || (a->n_history && has_routes_in(a->history[0], svc));
    return any && ingress_settings(d->s)->routing->n_nodes && d->acked_idx < svc->ver;
}

static int add_route_status_notes(struct describe *d, const struct service *svc, bool detailed,
                                  Orlop__ServiceStatus *out) {
    struct route_lines l = {0};
    if (route_change_is_unacked(d, svc)) out->settled = false;
    if (detailed && !describe_routes(d, svc, &l)) return -ENOMEM;
    if (!l.n) return 0;
    const char **all = arena_alloc(&d->arena, (out->n_notes + l.n) * sizeof *all);
    if (!all) return -ENOMEM;
    memcpy(all, out->notes, out->n_notes * sizeof *all);
    memcpy(all + out->n_notes, l.v, l.n * sizeof *all);
    out->notes = all;
    out->n_notes += l.n;
    return 0;
}

static void explain_routes(struct why *w, const struct service *svc) {
    struct route_lines l;
    if (!describe_routes(&w->d, svc, &l)) return;
    for (size_t i = 0; i < l.n; i++) why_printf(w, "%s: %s", svc->name, l.v[i]);
    if (l.trouble) w->healthy = false;
}

/* Whether R stays unavailable until the user changes something, so that there is no startup to wait for. */
static bool is_misconfigured(const struct state *s, const Orlop__Route *r,
                             const Orlop__RouteInfo *m) {
    const Orlop__Routing *settings = ingress_settings(s)->routing;
    if (!settings->n_nodes || route_options_disabled_reason(r->options)) return true;
    return str_eq(m->certificate, "none") && !r->self_signed &&
           (!*settings->acme_server || !acme_settings_can_order(settings, r->host));
}

/* Returns a route node if all of them are down. */
static const struct node *find_down_route_node(const struct state *s) {
    const Orlop__Routing *settings = ingress_settings(s)->routing;
    const struct node *n = NULL;
    for (size_t i = 0; i < settings->n_nodes; i++)
        if ((n = state_node(s, settings->nodes[i])) && n->up) return NULL;
    return n;
}

/* A service has one problem of each kind, so that problem names all affected routes. */
static int report_route_problems(const struct problem_sink *to, struct describe *d,
                                 const struct service *svc, const Orlop__Service *def) {
    struct finding f = {
        .kind = PROBLEM_ROUTE_UNAVAILABLE, .service = svc, .delay_ms = PROBLEM_STARTUP_MS};
    bool has_proxies = ingress_settings(d->s)->routing->n_nodes > 0;
    const char *broken = NULL, *expiring = NULL;
    for (size_t i = 0; i < def->n_routes; i++) {
        const Orlop__Route *route = def->routes[i];
        if (route->of_labels && !has_proxies) continue; /* Traefik may be serving it */
        /* As if a replica were serving: a lack of replicas is a problem of the service. */
        const Orlop__RouteInfo *m = describe_route(d, svc, route, 1);
        if (!m) return -ENOMEM;
        const char *expiry = strstr(m->trouble, ROUTE_EXPIRY_TEXT);
        if (expiry)
            expiring = route_join_faults(d, expiring, describe_printf(d, "%s: %s", m->url, expiry));
        if (!*m->trouble || expiry == m->trouble) continue;
        broken = route_join_faults(d, broken, describe_printf(d, "%s: %s", m->url, m->trouble));
        if (is_misconfigured(d->s, route, m)) f.delay_ms = 0;
    }
    if (f.delay_ms && problems_is_first_start(svc, to->now_ms)) f.severity = PROBLEM_WARNING;
    f.down_node = broken ? find_down_route_node(d->s) : NULL;
    if (broken) problem_report(to, f, "%s", broken);
    f = (struct finding){.kind = PROBLEM_ROUTE_CERTIFICATE, .service = svc};
    if (expiring) problem_report(to, f, "%s", expiring);
    f.kind = PROBLEM_ROUTE_LABELS;
    if (has_proxies && *def->unread_labels)
        problem_report(to, f, "cannot convert its Traefik labels to a route: %s",
                       def->unread_labels);
    return d->arena.exhausted ? -ENOMEM : 0;
}

static int report_app_route_problems(const struct problem_sink *to, const struct app *a,
                                     const struct app_facts *facts) {
    int r = 0;
    map_each_while (!r, struct service, svc, &a->services) {
        const struct spec_service *now = routes_active_definition(svc);
        if (!now || (!now->def->n_routes && !*now->def->unread_labels)) continue;
        if (problems_is_monitored(svc) && rule_active(svc))
            r = report_route_problems(to, facts->ctx, svc, now->def);
    }
    return r;
}

static bool is_route_of_active_service(void *, struct service *svc, const Orlop__Route *) {
    return problems_is_monitored(svc) && rule_active(svc);
}

/* A proxy serves every route, so its failure is one problem of its node. */
static void report_proxy_problem(const struct problem_sink *to, struct describe *d,
                                 const char *node) {
    const struct node *n = state_node(d->s, node);
    if (n && !n->up) return; /* reported as node.down */
    const char *trouble = describe_proxy_trouble(d, node);
    if (!trouble) return;
    if (!own_hosts_exist(ingress_settings(d->s)->routing) &&
        !routes_each(d->s, is_route_of_active_service, NULL))
        return;
    const struct agents_proxy *p = agents_proxy_of(d->agents, node);
    const struct finding f = {
        .kind = n && !(p && p->idx) ? PROBLEM_PROXY_DOWN : PROBLEM_PROXY_DEGRADED,
        .node = node,
        .delay_ms = p && *p->fault ? PROXY_FAULT_CONFIRM_MS : PROBLEM_STARTUP_MS,
    };
    problem_report(to, f, "the proxy on node %s: %s", node, trouble);
}

/* The apps keep working without these routes, so their failure is only a warning. */
static void report_own_route_problems(const struct problem_sink *to, struct describe *d) {
    const char *broken = NULL, *expiring = NULL;
    for (enum own_route kind = 0; kind < OWN_ROUTES; kind++) {
        if (!*own_host(ingress_settings(d->s)->routing, kind)) continue;
        const Orlop__RouteInfo *m = describe_own_route(d, kind);
        if (!m || !*m->trouble) continue;
        const char **list = str_starts(m->trouble, ROUTE_EXPIRY_TEXT) ? &expiring : &broken;
        *list = route_join_faults(d, *list, describe_printf(d, "%s: %s", m->url, m->trouble));
    }

    const struct finding unavailable = {.kind = PROBLEM_ROUTE_UNAVAILABLE,
                                        .severity = PROBLEM_WARNING,
                                        .delay_ms = PROBLEM_STARTUP_MS};
    if (broken) problem_report(to, unavailable, "%s", broken);
    if (expiring)
        problem_report(to, (struct finding){.kind = PROBLEM_ROUTE_CERTIFICATE}, "%s", expiring);
}

static void report_proxy_problems(struct sched *s, const struct problem_sink *to) {
    const Orlop__Routing *r = ingress_settings(&s->state)->routing;
    struct describe d;
    if (!r->n_nodes) return;
    describe_init(&d, s);
    for (size_t i = 0; i < r->n_nodes; i++) report_proxy_problem(to, &d, r->nodes[i]);
    report_own_route_problems(to, &d);
    arena_fini(&d.arena);
}

static void check_route_limit(const struct state *s, const struct problem_sink *to) {
    static const struct limit_def limit = {"routes", "routes",
                                           "remove routes, or merge hosts into a wildcard host"};
    size_t all = 0, of_tenants = 0;
    map_each (const struct app, a, &s->apps) {
        for (size_t k = 0; a->spec->has_routes && !a->removing && k < a->spec->app->n_services;
             k++) {
            const size_t n = a->spec->app->services[k]->n_routes;
            all += n;
            if (a->owner.set) of_tenants += n;
        }
    }
    limit_check_shared(to, &limit, (struct limit_usage){all, routes_max(s)}, of_tenants);
}

static void report_cluster_problems(struct sched *s, const struct problem_sink *to) {
    report_proxy_problems(s, to);
    check_route_limit(&s->state, to);
}

static const struct method_binding methods[] = {
    {ORLOP__METHOD__ROUTE_SET, .handler = api__route_set},
    {ORLOP__METHOD__ROUTE_LIST, .handler = api__route_list},
    {0},
};

static int list_programs_of_certificates(const struct state *s, struct strv *features) {
    return ingress_settings(s)->routing->acme_dns ? strv_add(features, PROGRAMS_FOR_DNS) : 0;
}

const struct feature ingress_feature = {
    .methods = methods,
    .data_size = sizeof(struct certificates),
    .stop = stop_ingress,
    .tick = tick_ingress,
    .service_progress = add_route_status_notes,
    .app_problems = report_app_route_problems,
    .cluster_problems = report_cluster_problems,
    .leader_programs = list_programs_of_certificates,
    .published_http = own_routes_describe_listeners,
    .why_service = explain_routes,
    .view_version = view_proxy_version,
    .view_node = view_proxy,
    .view_service = view_routes,
};
