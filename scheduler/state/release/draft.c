// SPDX-License-Identifier: Apache-2.0
#include "draft.h"

#include <errno.h>

#include "content_versions.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/validate/route.h"

void draft_put(struct draft *d, struct map *to, const char *name, const void *message) {
    if (message && map_set(to, name, (void *) (uintptr_t) message) < 0) d->no_memory = true;
}

Orlop__Service *draft_put_service(struct draft *d, const Orlop__Service *def) {
    Orlop__Service *copy = arena_copy(d->arena, &def->base);
    d->no_memory |= !copy;
    draft_put(d, &d->services, def->name, copy);
    return copy;
}

static void put_if_missing(struct draft *d, struct map *to, const char *name, const void *message) {
    if (!map_get(to, name)) draft_put(d, to, name, message);
}

Orlop__Service *draft_import_service(struct draft *d, const struct spec *from,
                                     const Orlop__Service *def) {
    Orlop__Service *copy = draft_put_service(d, def);
    if (!copy) return NULL;

    content_versions_use_for_mounts(d, from, copy);
    for (size_t i = 0; i < copy->n_routes; i++)
        content_versions_use_for_route(d, from, copy->routes[i]);

    for (size_t i = 0; i < def->n_networks; i++) {
        const char *key = def->networks[i]->network;
        put_if_missing(d, &d->networks, key, spec_network(from, key));
    }
    for (size_t i = 0; i < def->n_mounts; i++) {
        const char *key = def->mounts[i]->source;
        if (def->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME)
            put_if_missing(d, &d->volumes, key, spec_volume(from, key));
    }
    return copy;
}

void draft_add_definitions(struct draft *d, const Orlop__App *app) {
    for (size_t i = 0; i < app->n_networks; i++)
        put_if_missing(d, &d->networks, app->networks[i]->key, app->networks[i]);
    for (size_t i = 0; i < app->n_volumes; i++)
        put_if_missing(d, &d->volumes, app->volumes[i]->key, app->volumes[i]);
    for (size_t i = 0; i < app->n_secrets; i++)
        put_if_missing(d, &d->secrets, app->secrets[i]->name, app->secrets[i]);
    for (size_t i = 0; i < app->n_configs; i++)
        put_if_missing(d, &d->configs, app->configs[i]->name, app->configs[i]);
}

void draft_init(struct draft *d, const Orlop__App *app, struct arena *arena) {
    *d = (struct draft){.arena = arena, .origin = app};
    draft_add_definitions(d, app);
    for (size_t i = 0; i < app->n_services; i++) draft_put_service(d, app->services[i]);
}

static void *take_values(struct map *m, struct arena *arena, size_t *ret_n) {
    void **values = arena_alloc(arena, (map_len(m) + 1) * sizeof *values);
    *ret_n = 0;
    for (size_t i = 0; values && map_next(m, &i, NULL, &values[*ret_n]);) ++*ret_n;
    map_fini(m);
    return values;
}

int draft_finish(struct draft *d, Orlop__App *ret) {
    map_each (const Orlop__Service, def, &d->services) {
        for (size_t k = 0; k < def->n_depends_on; k++)
            if (!map_get(&d->services, def->depends_on[k]->service))
                def->depends_on[k]->optional = true;
    }
    content_versions_simplify(d);
    *ret = *d->origin;
    ret->services = take_values(&d->services, d->arena, &ret->n_services);
    ret->networks = take_values(&d->networks, d->arena, &ret->n_networks);
    ret->volumes = take_values(&d->volumes, d->arena, &ret->n_volumes);
    ret->secrets = take_values(&d->secrets, d->arena, &ret->n_secrets);
    ret->configs = take_values(&d->configs, d->arena, &ret->n_configs);
    return d->no_memory || d->arena->exhausted ? -ENOMEM : 0;
}

void draft_use_networks(struct draft *d, const struct spec *p) {
    for (size_t i = 0; i < p->app->n_networks; i++)
        draft_put(d, &d->networks, p->app->networks[i]->key, p->app->networks[i]);
    for (size_t i = 0; i < p->app->n_services; i++) {
        Orlop__Service *def = map_get(&d->services, p->app->services[i]->name);
        if (!def || !str_eq(def->network_mode, p->app->services[i]->network_mode)) continue;
        def->networks = p->app->services[i]->networks;
        def->n_networks = p->app->services[i]->n_networks;
    }
}

bool draft_messages_equal(const void *a, const void *b) {
    if (!a || !b) return a == b;
    size_t na, nb;
    auto_free uint8_t *pa = pb_pack(a, &na);
    auto_free uint8_t *pb = pb_pack(b, &nb);
    return pa && pb && na == nb && memcmp(pa, pb, na) == 0;
}

static bool same_nonempty(const char *a, const char *b) {
    return *a && str_eq(a, b);
}

/* The ports of a range are chosen again for each revision, and ports of mode host can be on different nodes. */
static bool ports_collide(const Orlop__Port *a, const Orlop__Port *b) {
    return a->published && a->published == b->published && a->protocol == b->protocol && !a->slot &&
           !b->slot && !(a->host && b->host) &&
           (!*a->host_ip || !*b->host_ip || str_eq(a->host_ip, b->host_ip));
}

bool draft_services_collide(const Orlop__Service *a, const Orlop__Service *b) {
    for (size_t i = 0; i < a->n_ports; i++)
        for (size_t k = 0; k < b->n_ports; k++)
            if (ports_collide(a->ports[i], b->ports[k])) return true;
    for (size_t i = 0; i < a->n_networks; i++) {
        const char *v4 = a->networks[i]->ipv4_address, *v6 = a->networks[i]->ipv6_address;
        for (size_t k = 0; (*v4 || *v6) && k < b->n_networks; k++)
            if (same_nonempty(v4, b->networks[k]->ipv4_address) ||
                same_nonempty(v6, b->networks[k]->ipv6_address))
                return true;
    }
    return same_nonempty(a->container_name, b->container_name);
}

/* The name of the volume or host path that M writes to; "": none. */
static const char *writable_mount_source(const struct spec *p, const Orlop__Mount *m) {
    const Orlop__Volume *v =
        m->kind == ORLOP__MOUNT__KIND__VOLUME ? spec_volume(p, m->source) : NULL;
    return m->read_only ? "" : v ? v->name : m->kind == ORLOP__MOUNT__KIND__BIND ? m->source : "";
}

static bool writes_to(const struct spec *p, const char *service, const char *data) {
    const struct spec_service *def = spec_find(p, service);
    for (size_t i = 0; def && *data && i < def->def->n_mounts; i++)
        if (str_eq(writable_mount_source(p, def->def->mounts[i]), data)) return true;
    return false;
}

bool draft_takes_over_writable_mount(const struct spec *before, const Orlop__Service *owner,
                                     const struct spec *after, const char *service) {
    for (size_t i = 0; i < owner->n_mounts; i++) {
        const char *data = writable_mount_source(before, owner->mounts[i]);
        if (writes_to(after, service, data) && !writes_to(before, service, data)) return true;
    }
    return false;
}

const Orlop__Route *draft_find_route(const Orlop__Service *def, const Orlop__Route *r) {
    for (size_t i = 0; i < def->n_routes; i++)
        if (route_same_place(def->routes[i], r)) return def->routes[i];
    return NULL;
}

void draft_claim_routes(struct draft *d, const Orlop__Service *owner) {
    map_each_while (owner->n_routes, Orlop__Service, def, &d->services) {
        size_t kept = 0;
        for (size_t k = 0; k < def->n_routes; k++)
            if (def == owner || !draft_find_route(owner, def->routes[k]))
                def->routes[kept++] = def->routes[k];
        if (def->n_routes && !kept) def->canary = NULL;
        def->n_routes = kept;
    }
}

bool draft_services_share_route(const Orlop__Service *a, const Orlop__Service *b) {
    for (size_t i = 0; i < a->n_routes; i++)
        if (draft_find_route(b, a->routes[i])) return true;
    return false;
}

bool draft_routes_to_port(const Orlop__Service *def, uint32_t port) {
    for (size_t i = 0; i < def->n_routes; i++)
        if (def->routes[i]->port == port) return true;
    return false;
}
