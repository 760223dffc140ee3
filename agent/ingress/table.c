// SPDX-License-Identifier: Apache-2.0
#include "agent/ingress/table.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

enum { TABLE_BUDGET = 256 << 20 };

static const Orlop__Route *route_for(const Orlop__ViewRouteName *m, uint32_t address) {
    for (size_t i = 0; m->older && i < m->n_olders; i++)
        if (m->olders[i] == address) return m->older;
    return m->route;
}

static int table_add_route(struct route_table *t, const Orlop__ViewService *s,
                           const Orlop__ViewRouteName *m) {
    char key[ROUTE_KEY_MAX], ip[STR_IPV4_MAX];
    struct table_route *r = arena_alloc(&t->arena, sizeof *r);
    if (r) r->servers = arena_alloc(&t->arena, (s->n_endpoints + 1) * sizeof *r->servers);
    if (!r || !r->servers) return -ENOMEM;
    r->plain = m->route->plain;
    r->suspends = m->suspends;
    for (size_t i = 0; i < s->n_endpoints; i++) {
        const Orlop__Endpoint *e = s->endpoints[i];
        if (!e->serving) continue;
        const Orlop__Route *how = route_for(m, e->address);
        struct table_server *v = &r->servers[r->n++];
        *v = (struct table_server){.address = e->address, .port = how->port, .h2c = how->h2c};
        snprintf(v->name, sizeof v->name, "%s-%u-%s", str_from_ipv4(v->address, ip),
                 (uint16_t) v->port, v->h2c ? "h2" : "h1");
    }
    return map_set(&t->routes, route_key(m->route, key), r);
}

/* Routes of one host have one certificate: a given one before ACME's, and the same on each node. */
static int table_add_certificate(struct route_table *t, const Orlop__ViewRouteName *m) {
    if (!m->pem.len) return 0;
    struct table_certificate *c = arena_alloc(&t->arena, sizeof *c);
    if (!c) return -ENOMEM;
    c->pem = m->pem;
    c->given = *m->route->certificate;
    snprintf(c->name, sizeof c->name, "%s_%016" PRIx64, m->route->host,
             str_hash(m->pem.data, m->pem.len));
    const struct table_certificate *o = map_get(&t->certificates, m->route->host);
    if (o && (o->given != c->given ? o->given : strcmp(o->name, c->name) < 0)) return 0;
    return map_set(&t->certificates, m->route->host, c);
}

int table_make(struct route_table *ret, Orlop__ViewService *const *services, size_t n,
               const char *thumbprint) {
    size_t good =
        strspn(thumbprint, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_");
    *ret = (struct route_table){.thumbprint = thumbprint[good] ? "" : thumbprint};
    arena_init(&ret->arena, TABLE_BUDGET);
    int r = 0;
    for (size_t i = 0; !r && i < n; i++)
        for (size_t k = 0; !r && k < services[i]->n_routes; k++) {
            const Orlop__ViewRouteName *m = services[i]->routes[k];
            if (!m->route || route_check(m->route, NULL) < 0) continue; /* no scheduler sends it */
            r = table_add_route(ret, services[i], m);
            if (!r) r = table_add_certificate(ret, m);
        }
    return r;
}

void table_fini(struct route_table *t) {
    map_fini(&t->routes);
    map_fini(&t->certificates);
    arena_fini(&t->arena);
}
