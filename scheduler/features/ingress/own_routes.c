// SPDX-License-Identifier: Apache-2.0
#include "own_routes.h"

#include <errno.h>
#include <stdio.h>

#include "scheduler/raft/store.h"
#include "scheduler/state/identity/members.h"
#include "state/ingress_config.h"

/* For each client address, which only the proxy knows. The limits keep one client without a token from taking the
 * worker's connections. A burst of webhooks is one push to a repository with many sources. One server may drive thousands of
 * sandboxes, so the worker limits those by their tenants instead. */
static const struct {
    uint32_t per_second, burst;
} rate_limits[OWN_ROUTES] = {[OWN_ROUTE_API] = {100, 200}, [OWN_ROUTE_WEBHOOKS] = {20, 200}};

Orlop__Route *own_route_new(const struct state *s, enum own_route kind, struct arena *a) {
    Orlop__Route *r = pb_new(a, route);
    if (!r) return NULL;
    r->host = own_host(ingress_settings(s)->routing, kind);
    r->port = own_route_port(kind);
    return r;
}

static Orlop__RouteOptions *new_options(enum own_route kind, struct arena *a) {
    Orlop__RouteOptions *options = arena_alloc(a, sizeof *options);
    Orlop__RouteRateLimit *limit = arena_alloc(a, sizeof *limit);
    if (!options || !limit) return NULL;
    orlop__route_rate_limit__init(limit);
    limit->requests = rate_limits[kind].per_second;
    limit->period_ms = 1000;
    limit->burst = rate_limits[kind].burst;
    orlop__route_options__init(options);
    options->rate_limit = limit;
    return options;
}

/* A proxy without a scheduler gets the routes too. It responds with 503, and no wildcard route sees the tokens. */
int own_routes_add_to_view(const struct state *s, struct arena *a, Orlop__ViewProxy *out) {
    const Orlop__Routing *settings = ingress_settings(s)->routing;
    if (!own_hosts_exist(settings)) return 0;
    out->own_routes = arena_alloc(a, OWN_ROUTES * sizeof *out->own_routes);
    if (!out->own_routes) return -ENOMEM;

    for (enum own_route kind = 0; kind < OWN_ROUTES; kind++) {
        if (!*own_host(settings, kind)) continue;
        Orlop__ViewRouteName *m = arena_alloc(a, sizeof *m);
        Orlop__Route *route = own_route_new(s, kind, a);
        if (!m || !route) return -ENOMEM;
        if (rate_limits[kind].burst && !(route->options = new_options(kind, a))) return -ENOMEM;
        const Orlop__StoredCertificate *c = ingress_certificate(s, route->host);
        orlop__view_route_name__init(m);
        m->route = route;
        if (c) m->pem = c->last->pem;
        out->own_routes[out->n_own_routes++] = m;
    }
    return 0;
}

static void format_url(const Orlop__Routing *settings, const char *host,
                       char ret[static HTTP_PUBLISHED_URL_MAX]) {
    if (!*host || !settings->n_nodes)
        *ret = '\0';
    else if (settings->https_port == ROUTE_HTTPS_PORT)
        snprintf(ret, HTTP_PUBLISHED_URL_MAX, "https://%s", host);
    else
        snprintf(ret, HTTP_PUBLISHED_URL_MAX, "https://%s:%u", host, settings->https_port);
}

const char *own_routes_api_url(const struct state *s, char ret[static HTTP_PUBLISHED_URL_MAX]) {
    const Orlop__Routing *settings = ingress_settings(s)->routing;
    const Orlop__StoredCertificate *c = ingress_certificate(s, settings->api_host);
    format_url(settings, c && c->last->pem.len ? settings->api_host : "", ret);
    return ret;
}

const char *own_routes_sandbox_domain(const struct state *s,
                                      char ret[static HTTP_PUBLISHED_URL_MAX]) {
    const Orlop__Routing *settings = ingress_settings(s)->routing;
    format_url(settings, settings->sandbox_hosts, ret);
    return *ret ? ret + strlen("https://*.") : ret;
}

static bool own_node_is_proxy(const struct sched *s) {
    if (!s->state.n_members) return ingress_settings(&s->state)->routing->n_nodes > 0;
    const struct member *self = state_member(&s->state, store_id(s->store));
    return self && ingress_is_proxy(&s->state, self->node);
}

void own_routes_describe_listeners(const struct sched *s, struct http_published *ret) {
    const Orlop__Routing *settings = ingress_settings(&s->state)->routing;
    if (!own_hosts_exist(settings)) return;
    for (enum own_route kind = 0; kind < OWN_ROUTES; kind++)
        ret->listens[kind] = *own_host(settings, kind) && own_node_is_proxy(s);
    (void) own_routes_api_url(&s->state, ret->api_url);
    format_url(settings, *settings->webhook_host ? settings->webhook_host : settings->api_host,
               ret->webhook_url);
}
