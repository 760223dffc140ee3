// SPDX-License-Identifier: Apache-2.0
#include "view_routes.h"

#include <errno.h>

#include "scheduler/features/ingress/state/ingress_config.h"
#include "scheduler/features/ingress/state/routes.h"

int view_proxy(const struct node *node, struct arena *a, Orlop__Wanted *out) {
    const Orlop__StoredRouting *m = ingress_settings(node->state);
    if (!ingress_is_proxy(node->state, node->name)) return 0;
    Orlop__ViewProxy *ret = out->proxy = arena_alloc(a, sizeof *ret);
    if (!ret) return -ENOMEM;
    orlop__view_proxy__init(ret);
    ret->http_port = m->routing->http_port;
    ret->https_port = m->routing->https_port;
    /* A thumbprint without a token makes the proxy respond to every challenge. */
    if (*m->routing->acme_server && (*m->challenge_token || node->state->rules < RULES_ACME)) {
        ret->thumbprint = m->thumbprint;
        ret->challenge_token = m->challenge_token;
    }
    return 0;
}

/* R as the tasks of BEFORE have it, if they are asked otherwise. */
static Orlop__Route *fanout_then(const struct spec_service *before, const Orlop__Route *r) {
    for (size_t i = 0; before && i < before->def->n_routes; i++) {
        Orlop__Route *old = before->def->routes[i];
        if (route_same_place(old, r))
            return old->port != r->port || old->h2c != r->h2c ? old : NULL;
    }
    return NULL;
}

static void add_route_port(Orlop__ViewService *out, uint32_t port) {
    for (size_t i = 0; i < out->n_route_ports; i++)
        if (out->route_ports[i] == port) return;
    out->route_ports[out->n_route_ports++] = port;
}

static int list_olders(const struct service *svc, const struct spec_service *before,
                       uint32_t network, struct arena *a, Orlop__ViewRouteName *out) {
    size_t n = 0;
    list_each (it, &svc->tasks) n++;
    if (!(out->olders = arena_alloc(a, (n + 1) * sizeof *out->olders))) return -ENOMEM;
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        for (size_t i = 0; t->holds && str_eq(t->def->hash, before->hash) && i < t->n_addresses;
             i++)
            if (t->addresses[i].network == network)
                out->olders[out->n_olders++] = t->addresses[i].address;
    }
    return 0;
}

static int add_pem(const struct service *svc, struct arena *a, Orlop__ViewRouteName *out) {
    const Orlop__StoredCertificate *c = ingress_certificate(svc->app->state, out->route->host);
    if (*out->route->certificate)
        return routes_given_pem(svc->app->spec, out->route, a, &out->pem, NULL) == -ENOMEM ? -ENOMEM
                                                                                           : 0;
    if (c && !out->route->plain) out->pem = c->last->pem;
    return 0;
}

static int add_route_name(const struct service *svc, const struct spec_service *before,
                          Orlop__Route *r, struct arena *a, Orlop__ViewService *out) {
    Orlop__ViewRouteName *m = arena_alloc(a, sizeof *m);
    if (!m) return -ENOMEM;
    orlop__view_route_name__init(m);
    out->routes[out->n_routes++] = m;
    m->route = r;
    m->suspends =
        routes_def(svc)->def->suspend_after_ms || (before && before->def->suspend_after_ms);
    m->older = fanout_then(before, r);
    int e = m->older ? list_olders(svc, before, out->network, a, m) : 0;
    return e ? e : add_pem(svc, a, m);
}

int view_routes(const struct service *svc, const struct node *node, struct arena *a,
                Orlop__ViewService *out) {
    const struct state *s = node->state;
    const struct spec_service *now = svc->app->spec->has_routes ? routes_def(svc) : NULL;
    if (!now || !now->def->n_routes || !ingress_settings(s)->routing->n_nodes) return 0;
    const struct spec_service *before =
        svc->update.good ? spec_find(svc->update.good, svc->name) : NULL;
    if (before && str_eq(before->hash, now->hash)) before = NULL;
    bool proxy = ingress_is_proxy(s, node->name);
    out->route_ports = arena_alloc(a, 2 * now->def->n_routes * sizeof *out->route_ports);
    out->routes = arena_alloc(a, now->def->n_routes * sizeof *out->routes);
    int e = out->route_ports && out->routes ? 0 : -ENOMEM;
    for (size_t i = 0; !e && i < now->def->n_routes; i++) {
        Orlop__Route *r = now->def->routes[i];
        const Orlop__Route *old = fanout_then(before, r);
        if (!routes_is_allowed(s, svc->app->spec->app->tenant, r->host)) continue;
        add_route_port(out, r->port);
        if (old) add_route_port(out, old->port);
        if (proxy) e = add_route_name(svc, before, r, a, out);
    }
    return e;
}
