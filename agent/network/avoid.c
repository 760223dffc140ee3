// SPDX-License-Identifier: Apache-2.0
#include "agent/network/avoid.h"

#include "agent/network/desired.h"
#include "agent/traffic/weights.h"
#include "proto/model/value.h"

static bool route_covers_address(const Orlop__ViewRoute *r, uint32_t address) {
    return r->prefix_len <= 32 && value_subnets_overlap(r->address, r->prefix_len, address, 32);
}

/* FAILED are the routes of N to unreachable nodes. A fixed address can lie within another node's block. */
static bool is_endpoint_unreachable(const struct core *c, const Orlop__ViewNetwork *n,
                                    const Orlop__ViewRoute *const *failed, size_t n_failed,
                                    const Orlop__Endpoint *e) {
    const Orlop__ViewRoute *best = NULL;
    for (size_t i = 0; i < n_failed && !best; i++)
        if (route_covers_address(failed[i], e->address)) best = failed[i];
    if (!best || astore_task(c->store, e->task)) return false;
    for (size_t i = 0; i < n->n_routes; i++)
        if (n->routes[i]->prefix_len > best->prefix_len &&
            route_covers_address(n->routes[i], e->address))
            best = n->routes[i];
    return map_get(&c->unreachable, best->node) != NULL;
}

static const Orlop__ViewRoute **list_failed_routes(const struct core *c,
                                                   const Orlop__ViewNetwork *n, size_t *ret_n) {
    const Orlop__ViewRoute **failed =
        core_require_alloc(mem_array(n->n_routes + 1, sizeof *failed));
    *ret_n = 0;
    for (size_t i = 0; i < n->n_routes; i++)
        if (map_get(&c->unreachable, n->routes[i]->node)) failed[(*ret_n)++] = n->routes[i];
    return failed;
}

enum avoid_reach avoid_service_reachability(const struct core *c, const Orlop__ViewService *s) {
    const Orlop__ViewNetwork *n = desired_net_find_network(c->store, s->network);
    enum avoid_reach reach = AVOID_NO_REPLICAS;
    size_t n_failed;
    if (!n) return reach;
    auto_free const Orlop__ViewRoute **failed = list_failed_routes(c, n, &n_failed);
    for (size_t i = 0; i < s->n_endpoints; i++) {
        if (!s->endpoints[i]->serving) continue;
        if (!is_endpoint_unreachable(c, n, failed, n_failed, s->endpoints[i]))
            return AVOID_REACHABLE;
        reach = AVOID_CUT_OFF;
    }
    return reach;
}

static void *arena_copy_bytes(struct arena *a, const void *from, size_t size) {
    return memcpy(core_require_alloc(arena_alloc(a, size)), from, size);
}

static Orlop__ViewService *without_unreachable_endpoints(const struct core *c,
                                                         Orlop__ViewService *s, bool for_routes,
                                                         struct arena *a) {
    const Orlop__ViewNetwork *n = desired_net_find_network(c->store, s->network);
    if (!n || s->n_endpoints < 2) return s;
    size_t n_failed, serving = 0, avoided = 0;
    auto_free const Orlop__ViewRoute **failed = list_failed_routes(c, n, &n_failed);
    if (!n_failed) return s;
    Orlop__ViewService *copy = arena_copy_bytes(a, s, sizeof *s);
    copy->endpoints = arena_copy_bytes(a, s->endpoints, s->n_endpoints * sizeof *s->endpoints);
    Orlop__ViewTraffic *traffic = NULL;
    if (for_routes && s->traffic) {
        traffic = copy->traffic = arena_copy_bytes(a, s->traffic, sizeof *traffic);
        traffic->canaries =
            core_require_alloc(arena_alloc(a, s->n_endpoints * sizeof *traffic->canaries));
        traffic->n_canaries = 0;
    }
    for (size_t i = 0; i < s->n_endpoints; i++) {
        const Orlop__Endpoint *e = s->endpoints[i];
        const bool canary = traffic && weights_is_canary(s->traffic, e);
        if (!e->serving && !canary) continue;
        serving++;
        if (!is_endpoint_unreachable(c, n, failed, n_failed, e)) {
            if (canary) traffic->canaries[traffic->n_canaries++] = e->address;
            continue;
        }
        copy->endpoints[i] = arena_copy_bytes(a, e, sizeof *e);
        copy->endpoints[i]->serving = false;
        avoided++;
    }
    return avoided && avoided < serving ? copy : s;
}

static bool filter_services(const struct core *c, Orlop__ViewService **services, size_t n,
                            bool for_routes, struct arena *storage) {
    bool any = false;
    arena_init(storage, SIZE_MAX / 2); /* the copies are smaller than the view */
    for (size_t i = 0; map_len(&c->unreachable) && i < n; i++) {
        Orlop__ViewService *s = without_unreachable_endpoints(c, services[i], for_routes, storage);
        any |= s != services[i];
        services[i] = s;
    }
    return any;
}

bool avoid_unreachable_endpoints(const struct core *c, Orlop__ViewService **services, size_t n,
                                 struct arena *storage) {
    return filter_services(c, services, n, false, storage);
}

bool avoid_unreachable_backends(const struct core *c, Orlop__ViewService **services, size_t n,
                                struct arena *storage) {
    return filter_services(c, services, n, true, storage);
}
