// SPDX-License-Identifier: Apache-2.0
#include "view_routes.h"

#include <errno.h>

#include "forward_auth.h"
#include "own_routes.h"
#include "proto/base/mem.h"
#include "scheduler/features/ingress/state/ingress_config.h"
#include "scheduler/features/ingress/state/routes.h"

uint64_t view_proxy_version(const struct state *s) {
    const Orlop__Routing *r = ingress_settings(s)->routing;
    uint64_t version = ingress_view_ver(s);
    for (size_t i = 0; i < r->n_nodes; i++) {
        const struct node *n = state_node(s, r->nodes[i]);
        if (n && n->mod > version) version = n->mod;
    }
    return version;
}

int view_proxy(const struct node *node, struct arena *a, Orlop__Wanted *out) {
    const Orlop__StoredRouting *m = ingress_settings(node->state);
    if (!ingress_is_proxy(node->state, node->name)) return 0;
    Orlop__ViewProxy *ret = out->proxy = pb_new(a, view_proxy);
    if (!ret) return -ENOMEM;
    ret->draining = node->mode == ORLOP__NODE_MODE__NODE_DRAINING;
    ret->http_port = m->routing->http_port;
    ret->https_port = m->routing->https_port;
    ret->trusted_proxies = m->routing->trusted_proxies;
    ret->n_trusted_proxies = m->routing->n_trusted_proxies;
    ret->proxy_protocol = m->routing->proxy_protocol;
    ret->n_proxy_protocol = m->routing->n_proxy_protocol;
    /* A thumbprint without a token makes the proxy respond to every challenge. */
    if (*m->routing->acme_server && *m->challenge_token) {
        ret->thumbprint = m->thumbprint;
        ret->challenge_token = m->challenge_token;
    }
    return own_routes_add_to_view(node->state, a, ret);
}

/* Returns BEFORE's version of R if its backend port or protocol differs, otherwise NULL. */
static Orlop__Route *old_route_if_changed(const struct spec_service *before,
                                          const Orlop__Route *r) {
    for (size_t i = 0; before && i < before->def->n_routes; i++) {
        Orlop__Route *old = before->def->routes[i];
        if (route_same_place(old, r))
            return old->port != r->port || old->h2c != r->h2c ||
                           old->https_backend != r->https_backend
                       ? old
                       : NULL;
    }
    return NULL;
}

static int add_route_port(Orlop__ViewService *out, uint32_t port, struct arena *a) {
    size_t n = out->n_route_ports;
    for (size_t i = 0; i < n; i++)
        if (out->route_ports[i] == port) return 0;
    uint32_t *ports = arena_alloc(a, (n + 1) * sizeof *ports);
    if (!ports) return -ENOMEM;
    if (n) memcpy(ports, out->route_ports, n * sizeof *ports);
    ports[out->n_route_ports++] = port;
    out->route_ports = ports;
    return 0;
}

static int list_old_revision_addresses(const struct service *svc, const struct spec_service *before,
                                       uint32_t network, struct arena *a,
                                       Orlop__ViewRouteName *out) {
    size_t n = 0;
    list_each (it, &svc->tasks) n++;
    if (!(out->olders = arena_alloc(a, (n + 1) * sizeof *out->olders))) return -ENOMEM;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        for (size_t i = 0; t->holds && str_eq(t->def->hash, before->hash) && i < t->n_addresses;
             i++)
            if (t->addresses[i].network == network)
                out->olders[out->n_olders++] = t->addresses[i].address;
    }
    return 0;
}

static int add_pem(const struct service *svc, struct arena *a, Orlop__ViewRouteName *out) {
    const Orlop__StoredCertificate *c =
        ingress_certificate(svc->app->state, ingress_certificate_host(svc, out->route));
    if (*out->route->certificate)
        return routes_pem_from_secrets(svc->app->spec, out->route, a, &out->pem, NULL) == -ENOMEM
                   ? -ENOMEM
                   : 0;
    if (c && !out->route->plain) out->pem = c->last->pem;
    return 0;
}

static int add_route_to_proxy_view(const struct service *svc, const struct spec_service *before,
                                   Orlop__Route *r, struct arena *a, Orlop__ViewService *out) {
    Orlop__ViewRouteName *m = pb_new(a, view_route_name);
    if (!m) return -ENOMEM;
    out->routes[out->n_routes++] = m;
    m->route = r;
    m->suspends = routes_active_definition(svc)->def->suspend_after_ms ||
                  (before && before->def->suspend_after_ms);
    m->older = old_route_if_changed(before, r);
    int e = m->older ? list_old_revision_addresses(svc, before, out->network, a, m) : 0;
    if (!e) e = add_pem(svc, a, m);
    (void) routes_basic_auth_users(svc->app->spec, r, &m->users,
                                   NULL); /* without users, the route responds with 503 */
    return e;
}

/* Admits the proxies to the ports on which DEF authenticates requests for routes of its app. */
static int add_auth_ports(const Orlop__App *app, const Orlop__Service *def, struct arena *a,
                          Orlop__ViewService *out) {
    int e = 0;
    for (size_t i = 0; !e && i < app->n_services; i++)
        for (size_t k = 0; !e && k < app->services[i]->n_routes; k++) {
            const Orlop__Route *r = app->services[i]->routes[k];
            if (forward_auth_targets_service(r, def))
                e = add_route_port(out, r->options->forward_auth->port, a);
        }
    return e;
}

/* The definition that some containers of SVC have instead of NOW, during an update or on the way back; or NULL. */
static const struct spec_service *other_running_definition(const struct service *svc,
                                                           const struct spec_service *now) {
    const struct spec_service *good =
        svc->update.good ? spec_find(svc->update.good, svc->name) : NULL;
    if (good && !spec_is_alike(good, now)) return good;

    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (t->holds && !spec_is_alike(t->def, now)) return t->def;
    return NULL;
}

int view_routes(const struct service *svc, const struct node *node, struct arena *a,
                Orlop__ViewService *out) {
    const struct state *s = node->state;
    const struct spec_service *now =
        svc->app->spec->has_routes ? routes_active_definition(svc) : NULL;
    if (!now || !ingress_settings(s)->routing->n_nodes) return 0;
    int e = add_auth_ports(svc->app->spec->app, now->def, a, out);
    if (e || !now->def->n_routes) return e;
    const struct spec_service *before = other_running_definition(svc, now);
    bool proxy = ingress_is_proxy(s, node->name);
    out->routes = arena_alloc(a, now->def->n_routes * sizeof *out->routes);
    if (!out->routes) return -ENOMEM;
    for (size_t i = 0; !e && i < now->def->n_routes; i++) {
        Orlop__Route *r = now->def->routes[i];
        const Orlop__Route *old = old_route_if_changed(before, r);
        if (!routes_tenant_may_use_host(s, svc->app->spec->app->tenant, r->host)) continue;
        e = add_route_port(out, r->port, a);
        if (!e && old) e = add_route_port(out, old->port, a);
        if (!e && proxy) e = add_route_to_proxy_view(svc, before, r, a, out);
    }
    return e;
}
