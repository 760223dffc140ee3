// SPDX-License-Identifier: Apache-2.0
#include "route_status.h"

#include <errno.h>
#include <stdio.h>

#include "certificate_status.h"
#include "forward_auth.h"
#include "own_routes.h"
#include "proto/base/mem.h"
#include "proto/codec/list_limit.h"
#include "proto/identity/cert.h"
#include "proto/identity/route_cert.h"
#include "proto/validate/route_options.h"
#include "scheduler/api/write.h"
#include "scheduler/features/ingress/state/ingress_config.h"
#include "scheduler/features/ingress/state/routes.h"
#include "scheduler/session/agents.h"
#include "scheduler/session/serving.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/reach.h"
#include "scheduler/state/rules.h"

/* --- proxies --------------------------------------------------------------------------------- */

const char *describe_proxy_trouble(struct describe *d, const char *node) {
    const struct node *n = state_node(d->s, node);
    const struct agents_proxy *p = d->agents ? agents_proxy_of(d->agents, node) : NULL;
    if (!n) return "the node was removed";
    if (!n->up) return "the node is down";
    if (p && *p->fault) return p->fault;
    if (!p || !p->idx) return "it has not started yet";
    const Orlop__Routing *r = ingress_settings(d->s)->routing;
    const char *closed = describe_closed_port(d, node, r->http_port);
    return closed ? closed : describe_closed_port(d, node, r->https_port);
}

static bool some_proxy_serves(const struct describe *d) {
    const Orlop__Routing *r = ingress_settings(d->s)->routing;
    for (size_t i = 0; i < r->n_nodes; i++) {
        const struct agents_proxy *p = d->agents ? agents_proxy_of(d->agents, r->nodes[i]) : NULL;
        const struct node *n = state_node(d->s, r->nodes[i]);
        if (p && p->idx && n && n->up) return true;
    }
    return false;
}

/* --- one route ------------------------------------------------------------------------------- */

static bool is_serving_endpoint(const struct serving *v, const struct task *t) {
    Orlop__Endpoint e;
    return t->n_addresses && serving_endpoint(v, t, t->addresses[0].network, &e) && e.serving;
}

static uint32_t count_serving(const struct service *svc) {
    const struct serving v = serving_summarize_service(svc, NULL);
    uint32_t n = 0;
    list_each (it, &svc->tasks)
        n += is_serving_endpoint(&v, list_entry(it, struct task, service_link));
    return n;
}

const char *route_join_faults(struct describe *d, const char *first, const char *second) {
    return first && second ? describe_printf(d, "%s; %s", first, second) : first ? first : second;
}

/* NULL: no replica that gets requests is known to refuse them on PORT. */
static char *port_trouble(struct describe *d, const struct service *svc, uint32_t port) {
    const struct serving v = serving_summarize_service(svc, NULL);
    struct err why;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        const struct reach_query q = {.from = t->node, .port = port, .now_ms = d->now_ms};
        if (rule_serving(t) && reach_of(t, q, &why) == REACH_NO && is_serving_endpoint(&v, t))
            return describe_printf(d, "%s", why.text);
    }
    return NULL;
}

/* Whether SVC has serving replicas, and the network separates all of them from PROXY. */
static bool proxy_reaches_no_replica(const struct service *svc, const struct node *proxy) {
    const struct serving v = serving_summarize_service(svc, NULL);
    bool any = false;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (!rule_serving(t) || !is_serving_endpoint(&v, t)) continue;
        if (reach_of(t, (struct reach_query){.from = proxy}, NULL) != REACH_NO) return false;
        any = true;
    }
    return any;
}

/* Why requests do not reach the replicas that are ready; NULL: no obstacle is known. */
static const char *backend_trouble(struct describe *d, const struct service *svc, uint32_t port) {
    const Orlop__Routing *r = ingress_settings(d->s)->routing;
    char *link = NULL;
    for (size_t i = 0; d->s->links && !link && i < r->n_nodes; i++) {
        const struct node *n = state_node(d->s, r->nodes[i]);
        if (n && proxy_reaches_no_replica(svc, n))
            link = describe_printf(d, "the proxy on node %s cannot reach the node of any replica",
                                   n->name);
    }
    return route_join_faults(d, link, port_trouble(d, svc, port));
}

/* An external network may be internal even though this app's Compose file does not say so. */
static bool has_only_internal_networks(const struct service *svc) {
    for (size_t i = 0; i < svc->n_vips; i++) {
        const struct network *n = state_network(svc->app->state, svc->vips[i].network);
        if (n && !n->internal && !n->macvlan) return false;
    }
    return true;
}

static char *options_trouble(struct describe *d, const struct service *svc, const Orlop__Route *r) {
    const Orlop__RouteOptions *o = r->options;
    struct err why;
    const char *closed = route_options_disabled_reason(o);
    if (closed) return describe_printf(d, "closed, requests get 503: %.500s", closed);
    if (routes_basic_auth_users(svc->app->spec, r, &(ProtobufCBinaryData){0}, &why) < 0)
        return describe_printf(d, "closed, requests get 503: %s", why.text);
    if (o && o->forward_auth && !forward_auth_resolves(svc, r))
        return describe_printf(d,
                               "closed, requests get 503: forward authentication needs one service "
                               "%s on a shared network, in this app or with a route to port %u",
                               o->forward_auth->service, o->forward_auth->port);
    return NULL;
}

/* Viewers can list routes, and options contain password hashes and header values. */
static Orlop__Route *without_options(struct describe *d, const Orlop__Route *r) {
    Orlop__Route *copy = arena_alloc(&d->arena, sizeof *copy);
    if (!copy) return NULL;
    *copy = *r;
    copy->options = NULL;
    return copy;
}

static char *describe_target(struct describe *d, const char *url, const Orlop__Route *r) {
    if (r->options && r->options->maintenance)
        return describe_printf(d, "%s is in maintenance", url);
    if (r->options && r->options->redirects_only)
        return describe_printf(d, "%s only redirects", url);
    if (r->options && r->options->redirect)
        return describe_printf(d, "%s redirects to %s", url, r->options->redirect->to);
    return describe_printf(d, "%s routes to port %u", url, r->port);
}

/* Returns why the route cannot be served at all, or NULL. */
static const char *route_trouble(struct describe *d, const struct service *svc,
                                 const Orlop__Route *r) {
    const char *tenant = svc->app->spec->app->tenant;
    if (!routes_tenant_may_use_host(d->s, tenant, r->host))
        return describe_printf(d, "tenant %s may no longer use that host name", tenant);
    if (!ingress_settings(d->s)->routing->n_nodes)
        return describe_printf(d,
                               "no node serves routes: `orlop route set --node NAME` selects one");
    if (has_only_internal_networks(svc))
        return describe_printf(d, "all networks of the service are internal");
    char *proxy = some_proxy_serves(d) ? NULL : describe_printf(d, "no proxy serves it");
    return route_join_faults(d, proxy, options_trouble(d, svc, r));
}

static char *url_of(struct describe *d, const Orlop__Route *r) {
    const Orlop__Routing *how = ingress_settings(d->s)->routing;
    uint32_t port = r->plain ? how->http_port : how->https_port;
    char own[16] = "";
    if (port != (r->plain ? ROUTE_HTTP_PORT : ROUTE_HTTPS_PORT))
        snprintf(own, sizeof own, ":%u", port);
    return describe_printf(d, "%s://%s%s%s", r->plain ? "http" : "https", r->host, own, r->path);
}

Orlop__RouteInfo *describe_route(struct describe *d, const struct service *svc,
                                 const Orlop__Route *r, uint32_t serving) {
    Orlop__RouteInfo *m = pb_new(&d->arena, route_info);
    if (!m) return NULL;
    m->app = tenant_bare(svc->app->name);
    m->service = svc->name;
    if (!(m->route = without_options(d, r))) return NULL;
    m->serving = serving;
    m->url = url_of(d, r);
    char *tls = certificate_status(d, svc, m);
    const char *trouble = route_trouble(d, svc, r);
    if (!ingress_settings(d->s)->routing->n_nodes) tls = NULL; /* no certificate is needed yet */
    /* An expiry comes last, because it is the only fault with which the route works. */
    if (tls && !str_starts(tls, ROUTE_EXPIRY_TEXT))
        trouble = route_join_faults(d, trouble, steal_ptr(&tls));
    if (route_needs_containers(r))
        trouble =
            route_join_faults(d, trouble,
                              serving ? backend_trouble(d, svc, r->port)
                                      : "no container of the service is ready: requests get 503");
    trouble = route_join_faults(d, trouble, tls);
    if (trouble) m->trouble = trouble;
    return d->arena.exhausted ? NULL : m;
}

/* --- Orlop's own routes ---------------------------------------------------------------------- */

/* Counts in *RET_SERVING the proxies that serve them. */
static char *own_route_trouble(struct describe *d, uint32_t *ret_serving) {
    const Orlop__Routing *r = ingress_settings(d->s)->routing;
    for (size_t i = 0; i < r->n_nodes; i++)
        *ret_serving +=
            own_hosts_are_served_on(d->s, r->nodes[i]) && !describe_proxy_trouble(d, r->nodes[i]);
    return *ret_serving ? NULL : describe_printf(d, "no proxy on a scheduler's node serves it");
}

Orlop__RouteInfo *describe_own_route(struct describe *d, enum own_route kind) {
    static char names[OWN_ROUTES][16] = {[OWN_ROUTE_API] = "(api)",
                                         [OWN_ROUTE_WEBHOOKS] = "(webhooks)",
                                         [OWN_ROUTE_SANDBOXES] = "(sandboxes)"};
    Orlop__RouteInfo *m = pb_new(&d->arena, route_info);
    if (!m) return NULL;
    m->service = names[kind];
    if (!(m->route = own_route_new(d->s, kind, &d->arena))) return NULL;
    m->url = url_of(d, m->route);
    const char *trouble = own_route_trouble(d, &m->serving);
    trouble = route_join_faults(d, trouble, certificate_status(d, NULL, m));
    if (trouble) m->trouble = trouble;
    return d->arena.exhausted ? NULL : m;
}

/* --- `up` and `why` -------------------------------------------------------------------------- */

static void add_proxy_lines(struct describe *d, struct route_lines *l, bool of_tenant) {
    const Orlop__Routing *r = ingress_settings(d->s)->routing;
    for (size_t i = 0; i < r->n_nodes; i++) {
        const char *trouble = describe_proxy_trouble(d, r->nodes[i]);
        if (!trouble) continue;
        l->trouble = true;
        const struct node *n = state_node(d->s, r->nodes[i]);
        /* The error of a running proxy can name other tenants' routes. */
        if (of_tenant && n && n->up) trouble = "it is unhealthy; ask an administrator";
        l->v[l->n++] = describe_printf(d, "the proxy on node %s: %s", r->nodes[i], trouble);
    }
}

bool describe_routes(struct describe *d, const struct service *svc, struct route_lines *ret) {
    const struct spec_service *now = routes_active_definition(svc);
    *ret = (struct route_lines){0};
    if (!now || (!now->def->n_routes && !*now->def->unread_labels)) return true;
    const Orlop__Service *def = now->def;
    size_t proxies = ingress_settings(d->s)->routing->n_nodes;
    uint32_t serving = count_serving(svc);
    if (!(ret->v = arena_alloc(&d->arena, (def->n_routes + proxies + 1) * sizeof *ret->v)))
        return false;
    if (def->n_routes) add_proxy_lines(d, ret, *svc->app->spec->app->tenant);
    /* Unconvertible labels are only a problem if the cluster runs a proxy. */
    if (*def->unread_labels) {
        ret->v[ret->n++] = describe_printf(d, "cannot convert its Traefik labels to a route: %s",
                                           def->unread_labels);
        ret->trouble |= proxies > 0;
    }
    for (size_t i = 0; i < def->n_routes; i++) {
        const Orlop__RouteInfo *m = describe_route(d, svc, def->routes[i], serving);
        if (!m) return false;
        ret->trouble |= *m->trouble && (proxies || !m->route->of_labels);
        ret->v[ret->n++] = *m->trouble ? describe_printf(d, "%s: %s", m->url, m->trouble)
                                       : describe_target(d, m->url, def->routes[i]);
    }
    return !d->arena.exhausted;
}

int64_t describe_certificate_expiry(struct describe *d, const struct service *svc,
                                    const Orlop__Route *r) {
    Orlop__RouteInfo m = ORLOP__ROUTE_INFO__INIT;
    m.route = (Orlop__Route *) (uintptr_t) r;
    (void) certificate_status(d, svc, &m);
    return m.expires_unix_s;
}

/* --- methods --------------------------------------------------------------------------------- */

struct route_listing {
    struct describe d;
    const char *app;
    Orlop__RouteListAnswer m;
};

/* Returns true, which stops the iteration, if memory runs out. */
static bool list_route(void *ctx, struct service *svc, const Orlop__Route *r) {
    struct route_listing *l = ctx;
    if (!names_app(l->app, svc->app->name) || l->m.n_routes == ROUTES_MAX + OWN_ROUTES)
        return false;
    Orlop__RouteInfo *m = describe_route(&l->d, svc, r, count_serving(svc));
    l->m.routes[l->m.n_routes++] = m;
    return l->d.arena.exhausted || !m;
}

static bool list_own_routes(struct route_listing *l) {
    for (enum own_route kind = 0; !*l->app && kind < OWN_ROUTES; kind++) {
        if (!*own_host(ingress_settings(l->d.s)->routing, kind)) continue;
        if (!(l->m.routes[l->m.n_routes++] = describe_own_route(&l->d, kind))) return false;
    }
    return true;
}

static bool list_proxies(struct describe *d, Orlop__RouteListAnswer *m) {
    m->routing = ingress_settings(d->s)->routing;
    m->proxies = arena_alloc(&d->arena, (m->routing->n_nodes + 1) * sizeof *m->proxies);
    for (size_t i = 0; m->proxies && i < m->routing->n_nodes; i++) {
        Orlop__ProxyInfo *p = m->proxies[m->n_proxies++] = arena_alloc(&d->arena, sizeof *p);
        const char *trouble = describe_proxy_trouble(d, m->routing->nodes[i]);
        if (!p) return false;
        orlop__proxy_info__init(p);
        p->node = m->routing->nodes[i];
        if (trouble) p->trouble = trouble;
    }
    return m->proxies != NULL;
}

void api__route_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__RouteListRequest *r = (const void *) req;
    struct route_listing l = {.app = r->app, .m = ORLOP__ROUTE_LIST_ANSWER__INIT};
    describe_init(&l.d, s);
    l.m.routes = arena_alloc(&l.d.arena, (ROUTES_MAX + OWN_ROUTES) * sizeof *l.m.routes);
    if (l.m.routes && list_own_routes(&l) && !routes_each(&s->state, list_route, &l) &&
        (tenant_of(r->app).set || list_proxies(&l.d, &l.m))) {
        LIST_TRUNCATE(&l.m, routes, LIST_FIRST);
        bus_respond_pb(stream, &l.m.base);
    } else {
        bus_fail(stream, -ENOMEM, "out of memory");
    }
    arena_fini(&l.d.arena);
}

void api__route_set(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    Orlop__RouteSetRequest r = *(const Orlop__RouteSetRequest *) (const void *) req;
    char jwk[ROUTE_CERT_JWK_MAX], thumbprint[ROUTE_CERT_THUMBPRINT_MAX] = "", *key = NULL;
    struct err err = {0};
    int e = ingress_settings(&s->state)->account_key.len ? 0 : cert_new_key(&key, &err);
    if (key) e = route_cert_acme_account_jwk(key, jwk, thumbprint, &err);
    r.account_key = (ProtobufCBinaryData){key ? strlen(key) : 0, (uint8_t *) key};
    r.thumbprint = thumbprint;
    if (e < 0)
        bus_fail(stream, e, "%s", err.text);
    else
        api__write(s, stream, ORLOP__ENTRY__WHAT_ROUTE_SET, &r.base, r.request);
    cert_wipe_and_free_key(key);
}
