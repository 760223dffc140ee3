// SPDX-License-Identifier: Apache-2.0
#include "net.h"

#include <errno.h>
#include <stdio.h>

#include "blocks.h"
#include "net_ipv6.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/check_bounds.h"
#include "proto/model/macvlan.h"
#include "proto/model/tenant.h"
#include "scheduler/state/changes.h"

/* --- lookups -------------------------------------------------------------------------------------
 */

/* --- holdings ------------------------------------------------------------------------------------
 */

static bool rested(const struct state *s, const struct holding *h) {
    return !h->held && s->now_ms - h->released_ms >= STATE_COOLDOWN_MS;
}

static int hold(struct state *s, uint32_t network, uint32_t address) {
    struct holding *h = index_get(&s->addresses, index_pair(network, address));
    if (!h) {
        h = mem_zalloc(sizeof *h);
        if (!h || index_set(&s->addresses, index_pair(network, address), h) < 0) {
            mem_free(h);
            return -ENOMEM;
        }
        s->n_holdings[(uint8_t) network]++;
    }
    ensure(!h->held);
    list_del(&h->rest);
    *h = (struct holding){.network = network, .address = address, .held = true};
    return 0;
}

/* A name as a number, for a row that is one of very many. */
static uint64_t mark_of(const char *tenant) {
    uint64_t h = UINT64_C(14695981039346656037); /* FNV-1a */
    for (const char *c = tenant; *c; c++) h = (h ^ (uint8_t) *c) * UINT64_C(1099511628211);
    return *tenant ? h : 0;
}

/* TENANT: who had it. */
static void let_rest(struct state *s, uint32_t network, uint32_t address, uint64_t barrier_idx,
                     const char *tenant) {
    struct holding *h = index_get(&s->addresses, index_pair(network, address));
    if (!h || !h->held) return;
    h->held = false;
    h->released_ms = s->now_ms;
    h->barrier_idx = barrier_idx;
    h->had_by = mark_of(tenant);
    list_add_tail(&s->resting, &h->rest);
}

static void forget(struct state *s, struct holding *h) {
    list_del(&h->rest);
    index_del(&s->addresses, index_pair(h->network, h->address));
    s->n_holdings[(uint8_t) h->network]--;
    mem_free(h);
}

void net_expire(struct state *s) {
    while (!list_empty(&s->resting)) {
        struct holding *h = list_entry(s->resting.next, struct holding, rest);
        if (s->now_ms - h->released_ms < STATE_COOLDOWN_EXPIRE_MS) return;
        forget(s, h);
    }
}

int net_hold(struct state *s, struct network *n, uint32_t address, const struct node *node) {
    if (state_holding(s, n->id, address))
        forget(s, index_get(&s->addresses, index_pair(n->id, address)));
    int r = blocks_assign_address(s, n, address, node);
    if (r < 0) return r;
    n->n_users++;
    n->next_host = (address & ~net_mask(n->prefix_len)) + 1;
    return 0;
}

int net_hold_global(struct state *s, uint32_t address) {
    return hold(s, 0, address);
}

/* --- networks ------------------------------------------------------------------------------------
 */

static const struct network *in_the_way(const struct state *s, uint32_t subnet,
                                        uint32_t prefix_len) {
    list_each (it, &s->networks_changed) {
        const struct network *n = list_entry(it, struct network, changed);
        if (value_subnets_overlap(subnet, prefix_len, n->subnet, n->prefix_len)) return n;
    }
    return NULL;
}

int net_subnet_free(const struct state *s, uint32_t subnet, uint32_t prefix_len, const char *tenant,
                    struct err *why) {
    char text[STR_IPV4_MAX];
    const struct network *n = in_the_way(s, subnet, prefix_len);
    if (!n) return 0;
    if (*tenant && !str_eq(tenant, n->tenant)) /* whose is not for it to know */
        return err_say(why, -EADDRINUSE, "subnet %s/%u is taken: choose another one, or none",
                       str_from_ipv4(subnet, text), prefix_len);
    const char *other = *tenant ? "" : n->tenant;
    return err_say(why, -EADDRINUSE, "subnet %s/%u overlaps network %s%s%s%s%s",
                   str_from_ipv4(subnet, text), prefix_len, n->name, n->app ? " of app " : "",
                   n->app ? tenant_bare(n->app->name) : "", *other ? " of tenant " : "", other);
}

bool net_is_compatible(const struct state *s, const struct network *n, const Orlop__Network *def) {
    uint32_t subnet, prefix_len;
    if (!str_eq(n->name, def->name) || n->internal != def->internal) return false;
    if (!macvlan_equal(n->macvlan, def->macvlan)) return false;
    if (!net_ipv6_is_compatible(n, def->ipv6)) return false;
    if (!*def->subnet)
        return ((n->subnet ^ s->pools.networks) & net_mask(s->pools.networks_len)) == 0;
    return str_to_cidr4(def->subnet, &subnet, &prefix_len) == 0 && subnet == n->subnet &&
           prefix_len == n->prefix_len;
}

int net_check_pools(const struct state *s, uint32_t subnet, uint32_t prefix_len, struct err *why) {
    const struct pools *p = &s->pools;
    char text[POOLS_CIDR_MAX], pool[POOLS_CIDR_MAX];
    pools_format_cidr(subnet, prefix_len, text);
    if (value_subnets_overlap(subnet, prefix_len, p->vips, p->vips_len))
        return err_say(why, -EINVAL, "subnet %s overlaps the services' virtual addresses, %s", text,
                       pools_format_cidr(p->vips, p->vips_len, pool));
    if (prefix_len <= p->networks_len &&
        value_subnets_overlap(subnet, prefix_len, p->networks, p->networks_len))
        return err_say(why, -EINVAL, "subnet %s covers the whole default address pool, %s", text,
                       pools_format_cidr(p->networks, p->networks_len, pool));
    return 0;
}

static uint32_t pool_count(const struct state *s) {
    return 1u << (NET_SUBNET_PREFIX - s->pools.networks_len);
}

struct net_use net_pools(const struct state *s) {
    return (struct net_use){pool_count(s), ~net_mask(s->pools.vips_len)};
}

/* How many subnets of the pool a range touches. */
static uint64_t pool_subnets_in(const struct state *s, uint32_t subnet, uint32_t prefix_len) {
    if (!value_subnets_overlap(subnet, prefix_len, s->pools.networks, s->pools.networks_len))
        return 0;
    return prefix_len < NET_SUBNET_PREFIX ? UINT64_C(1) << (NET_SUBNET_PREFIX - prefix_len) : 1;
}

uint64_t net_count_pool_subnets(const struct state *s, uint64_t *ret_of_tenants) {
    uint64_t all = pool_subnets_in(s, s->pools.vips, s->pools.vips_len);
    *ret_of_tenants = 0;
    list_each (it, &s->networks_changed) {
        const struct network *n = list_entry(it, struct network, changed);
        const uint64_t subnets = pool_subnets_in(s, n->subnet, n->prefix_len);
        all += subnets;
        if (*n->tenant) *ret_of_tenants += subnets;
    }
    return all < pool_count(s) ? all : pool_count(s); /* small explicit subnets can share one */
}

uint64_t net_count_vips(const struct state *s) {
    uint64_t n = 0;
    list_each (it, &s->services_changed) n += list_entry(it, struct service, changed)->n_vips;
    return n;
}

struct net_use net_in_cooldown(const struct state *s, const char *tenant) {
    struct net_use u = {0};
    uint64_t mark = tenant ? mark_of(tenant) : 0;
    list_each (it, &s->resting) {
        const struct holding *h = list_entry(it, struct holding, rest);
        if (h->network || !h->had_by || (mark && h->had_by != mark) || rested(s, h)) continue;
        bool vip = ((h->address ^ s->pools.vips) & net_mask(s->pools.vips_len)) == 0;
        u.vips += vip;
        u.subnets += !vip;
    }
    return u;
}

void net_clear_former_owners(struct state *s) {
    list_each (it, &s->resting) list_entry(it, struct holding, rest)->had_by = 0;
}

static bool subnet_free(const struct state *s, uint32_t number, uint32_t *ret) {
    uint32_t subnet = s->pools.networks + (number % pool_count(s) << (32 - NET_SUBNET_PREFIX));
    const struct holding *h = state_holding(s, 0, subnet);
    if (value_subnets_overlap(subnet, NET_SUBNET_PREFIX, s->pools.vips, s->pools.vips_len))
        return false;
    if ((h && !rested(s, h)) || in_the_way(s, subnet, NET_SUBNET_PREFIX)) return false;
    *ret = subnet;
    return true;
}

enum { SITE = 16 };

bool net_is_reached(const struct state *s, uint32_t subnet, uint32_t prefix_len) {
    void *value;
    for (size_t i = 0; map_next(&s->nodes, &i, NULL, &value);) {
        const Orlop__Inventory *m = ((const struct node *) value)->inventory;
        for (size_t k = 0; k < m->n_reaches; k++)
            if (value_subnets_overlap(m->reaches[k]->subnet, m->reaches[k]->prefix_len, subnet,
                                      prefix_len))
                return true;
    }
    return false;
}

/* Somebody in the site around SUBNET. Where nobody has chosen the pools, an earlier release may have chosen the subnets: by
 * numbers alone. */
static bool is_reached(const struct state *s, uint32_t subnet) {
    return s->pools.chosen && net_is_reached(s, subnet, SITE);
}

/* Within a site the next subnet lies as far from those before as it can, so that each has room to grow. */
static uint32_t apart(const struct state *s, uint32_t number) {
    uint32_t site = 1U << (NET_SUBNET_PREFIX - NET_LARGEST_PREFIX), mirrored = 0;
    if (s->rules < RULES_NETWORKS_GROW || !s->pools.chosen) return number;
    if (site > pool_count(s)) site = pool_count(s);
    for (uint32_t bit = 1; bit < site; bit *= 2) mirrored = 2 * mirrored + !!(number & bit);
    return number - number % site + mirrored;
}

/* From next_network on, in a circle: never used ones first, then the longest unused. Those that a machine
 * reaches otherwise come last. */
static int pick_subnet(const struct state *s, uint32_t *ret) {
    bool found = false, avoids = s->pools.chosen || s->rules >= RULES_SITES_COME_LAST;
    for (uint32_t i = 0; i < pool_count(s); i++) {
        uint32_t subnet;
        if (!subnet_free(s, apart(s, s->next_network + i), &subnet)) continue;
        if (!found) *ret = subnet;
        found = true;
        if (avoids && net_is_reached(s, subnet, SITE)) continue;
        *ret = subnet;
        return 0;
    }
    return found ? 0 : -ENOSPC;
}

uint64_t net_tasks_wanted(const struct state *s, const struct app *a, const char *key) {
    uint64_t tasks = 0;
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const struct spec_service *def = &a->spec->services[i];
        for (size_t k = 0; k < def->def->n_networks; k++)
            if (str_eq(def->def->networks[k]->network, key))
                tasks += spec_is_global(def) ? map_len(&s->nodes) : def->def->replicas;
    }
    return tasks;
}

/* Each twice, for updates and those at rest, and a block that is begun on each node that has one of them. */
uint32_t net_prefix_len_for(const struct state *s, uint64_t tasks) {
    uint64_t nodes = map_len(&s->nodes);
    uint64_t wanted = 2 * tasks + BLOCK_SIZE * (nodes < tasks ? nodes : tasks);
    uint32_t len = NET_SUBNET_PREFIX;
    while (tasks > NET_SMALL_TASKS && len > NET_LARGEST_PREFIX && ~net_mask(len) < wanted) len--;
    return len;
}

/* SPAN subnets in a row, from the end of the pool, where the small ones come last. */
static bool pick_span(const struct state *s, uint32_t span, uint32_t *ret) {
    if (net_check_room(s, span + CHECK_NETWORKS_MAX, NULL) < 0)
        return false; /* for the app's others */
    for (uint32_t end = pool_count(s); end >= span; end -= span) {
        uint32_t at = end;
        while (at > end - span && subnet_free(s, at - 1, ret)) at--;
        if (at == end - span && !is_reached(s, *ret)) return true;
    }
    return false;
}

/* As large as A (may be NULL) needs it, as far as the pool has room. Tenants' quotas count subnets of one size. */
static int pick_for(const struct state *s, const struct app *a, const char *key, uint32_t *ret,
                    uint32_t *ret_prefix_len) {
    bool grows = a && !*a->spec->app->tenant && s->rules >= RULES_LARGE_NETWORKS;
    uint32_t len = net_prefix_len_for(s, grows ? net_tasks_wanted(s, a, key) : 0);
    while (len < NET_SUBNET_PREFIX && !pick_span(s, 1U << (NET_SUBNET_PREFIX - len), ret)) len++;
    *ret_prefix_len = len;
    return len < NET_SUBNET_PREFIX ? 0 : pick_subnet(s, ret);
}

int net_check_around(const struct state *s, const struct network *n, uint32_t prefix_len,
                     struct err *why) {
    enum { SIZE = 1 << (32 - NET_SUBNET_PREFIX) };
    uint32_t first = n->subnet & net_mask(prefix_len), more = 0, subnet;
    for (uint32_t at = first; at - first <= ~net_mask(prefix_len); at += SIZE) {
        if (net_contains(n, at)) continue;
        const struct network *other = in_the_way(s, at, NET_SUBNET_PREFIX);
        if (other) return err_say(why, -EBUSY, "network %s uses the adjacent subnet", other->name);
        if (!subnet_free(s, (at - s->pools.networks) / SIZE, &subnet))
            return err_say(why, -EBUSY, "the adjacent subnet was released less than 2 minutes ago");
        more++;
    }
    if (prefix_len <= s->pools.networks_len ||
        net_check_room(s, more + CHECK_NETWORKS_MAX, NULL) < 0)
        return err_say(why, -EBUSY, "the network pool has too few free subnets");
    return is_reached(s, first)
               ? err_say(why, -EBUSY, "the larger subnet overlaps an IP route on a node")
               : 0;
}

int net_widen(struct state *s, struct network *n, uint32_t prefix_len) {
    uint32_t subnet = n->subnet & net_mask(prefix_len);
    forget(s, index_get(&s->addresses, index_pair(0, n->subnet)));
    n->next_host = subnet == n->subnet ? ~net_mask(n->prefix_len) + 1 : 1; /* in what is new */
    n->subnet = subnet;
    n->prefix_len = prefix_len;
    state__touch_network(s, n);
    return hold(s, 0, subnet);
}

static int say_used_up(const struct state *s, struct err *why) {
    char pool[POOLS_CIDR_MAX];
    return err_say(why, -ENOSPC,
                   "no subnet is free in the pool %s; `orlop network pool` enlarges it",
                   pools_format_cidr(s->pools.networks, s->pools.networks_len, pool));
}

static bool is_named_by(const Orlop__App *app, uint32_t subnet) {
    uint32_t named, len;
    for (size_t i = 0; app && i < app->n_networks; i++)
        if (!app->networks[i]->external &&
            str_to_cidr4(app->networks[i]->subnet, &named, &len) == 0 &&
            value_subnets_overlap(named, len, subnet, NET_SUBNET_PREFIX))
            return true;
    return false;
}

int net_check_room_beside(const struct state *s, const Orlop__App *app, size_t count,
                          struct err *why) {
    uint32_t subnet;
    size_t free = 0;
    for (uint32_t i = 0; i < pool_count(s) && free < count; i++)
        if (subnet_free(s, s->next_network + i, &subnet) && !is_named_by(app, subnet)) free++;
    return free >= count ? 0 : say_used_up(s, why);
}

int net_check_room(const struct state *s, size_t count, struct err *why) {
    return net_check_room_beside(s, NULL, count, why);
}

bool net_node_meets(const struct state *s, const struct node *n, size_t i,
                    char ret[static POOLS_TEXT_MAX]) {
    const Orlop__Reach *m = n->inventory->reaches[i];
    struct host_subnet r = {.subnet = m->subnet, .prefix_len = m->prefix_len};
    snprintf(r.by, sizeof r.by, "%s", m->by);
    return pools_describe_overlap(&s->pools, &r, ret);
}

void net_free_network(struct network *n) {
    list_del(&n->app_link);
    list_del(&n->changed);
    index_fini(&n->reserved);
    index_fini(&n->services);
    blocks_fini(n);
    arena_fini(&n->arena);
    mem_free(n->left_by);
    mem_free(n->macvlan);
    net_ipv6_free(n->ipv6);
    mem_free(n->tenant);
    mem_free(n->key);
    mem_free(n->name);
    mem_free(n);
}

static uint32_t free_id(struct state *s) {
    uint32_t id;
    do id = NET_ID_BASE + ++s->next_network % 0xffff;
    while (state_network(s, id));
    return id;
}

/* Into the tables; A: NULL = without an app. */
static int add(struct state *s, struct app *a, struct network *n, const char *tenant,
               const char *key, const char *name) {
    n->app = a;
    n->tenant = mem_strdup(tenant);
    n->key = mem_strdup(key);
    n->name = mem_strdup(name);
    if (index_set(&s->networks, n->id, n) < 0) return -ENOMEM;
    list_add_tail(a ? &a->networks : &s->standing, &n->app_link);
    list_add_tail(&s->networks_changed, &n->changed);
    state__touch_network(s, n);
    return n->tenant && n->key && n->name ? 0 : -ENOMEM;
}

static void fill(struct network *n, const Orlop__Network *def) {
    n->internal = def->internal;
    n->gateway = n->subnet + 1;
    uint32_t gateway;
    if (str_to_ipv4(def->gateway, &gateway) == 0) n->gateway = gateway; /* "": the first one */
    /* Another place to start in each life of a subnet: what rested there is reached last. */
    uint32_t hosts = ~net_mask(n->prefix_len);
    n->next_host = n->id * 97 % hosts + 1;
}

int net_create(struct state *s, struct app *a, const char *tenant, const Orlop__Network *def,
               struct network **ret, struct err *why) {
    uint32_t subnet, prefix_len = NET_SUBNET_PREFIX;
    if (*def->subnet ? str_to_cidr4(def->subnet, &subnet, &prefix_len) < 0
                     : pick_for(s, a, def->key, &subnet, &prefix_len) < 0)
        return err_wrap(why, say_used_up(s, why), "network %s", def->name);
    struct network *n = mem_zalloc(sizeof *n);
    if (!n) return -ENOMEM;
    n->subnet = subnet;
    n->prefix_len = prefix_len;
    n->id = free_id(s);
    n->created_ms = s->now_ms;
    fill(n, def);
    char name[STATE_NETWORK_KEY_MAX];
    if (add(s, a, n, tenant, def->key, def->name) < 0 ||
        map_set(&s->network_names, state__network_key(tenant, def->name, name), n) < 0)
        return -ENOMEM;
    if (def->macvlan && !(n->macvlan = macvlan_copy(def->macvlan))) return -ENOMEM;
    int r = net_ipv6_init(n, def->ipv6);
    if (r < 0) return r;
    *ret = n;
    return hold(s, 0, subnet);
}

int net_define(struct network *n, const Orlop__Network *def, const char *left_by) {
    arena_init(&n->arena, SPEC_BUDGET_BYTES);
    n->def = arena_copy(&n->arena, &def->base);
    n->left_by = *left_by ? mem_strdup(left_by) : NULL;
    return n->def && !n->left_by == !*left_by ? 0 : -ENOMEM;
}

int net_restore(struct state *s, struct app *a, const Orlop__SnapshotNetwork *m) {
    struct network *n = mem_zalloc(sizeof *n);
    if (!n) return -ENOMEM;
    n->id = m->id;
    const char *tenant = a ? a->spec->app->tenant : m->tenant;
    if (add(s, a, n, tenant, m->key, m->name) < 0) return -ENOMEM;
    if (!a && net_define(n, m->definition, m->left_by) < 0) return -ENOMEM;
    if (m->macvlan && !(n->macvlan = macvlan_copy(m->macvlan))) return -ENOMEM;
    int r = net_ipv6_init(n, m->ipv6);
    if (r < 0) return r;
    n->created_ms = m->created_unix_ms;
    n->subnet = m->subnet;
    n->prefix_len = m->prefix_len;
    n->gateway = m->gateway;
    n->internal = m->internal;
    n->next_host = m->next_host;
    n->retired = m->retired;
    char name[STATE_NETWORK_KEY_MAX];
    state__network_key(tenant, n->name, name);
    struct network *other = map_get(&s->network_names, name);
    if (other && !other->retired && !n->retired) return -EINVAL;
    bool is_meant = !(n->retired && m->nameless) && (!other || other->retired);
    if (is_meant && map_set(&s->network_names, name, n) < 0) return -ENOMEM;
    const struct holding *h = state_holding(s, 0, n->subnet);
    return h && h->held ? -EINVAL : hold(s, 0, n->subnet);
}

int net_restore_cooldown(struct state *s, const Orlop__SnapshotRest *m) {
    const struct network *n = state_network(s, m->network);
    if (state_holding(s, m->network, m->address) || (n && blocks_holder(n, m->address)))
        return 0; /* in use, or there twice: the first one counts */
    int r = hold(s, m->network, m->address);
    if (r < 0) return r;
    let_rest(s, m->network, m->address, m->barrier_idx, "");
    struct holding *h = index_get(&s->addresses, index_pair(m->network, m->address));
    h->released_ms = m->released_unix_ms;
    h->had_by = m->had_by;
    return 0;
}

/* The network at place I of DEF, which is of SVC, if it asks for an address there. */
static struct network *asked_of(const struct state *s, const struct service *svc,
                                const struct spec_service *def, size_t i, uint32_t *ret_address) {
    const Orlop__ServiceNetwork *sn = def->def->networks[i];
    if (str_to_ipv4(sn->ipv4_address, ret_address) < 0) return NULL;
    return state_network_of(s, state_spec_of(svc), sn->network);
}

void net_unreserve(struct state *s, const struct service *svc) {
    const struct spec_service *def = state_def_in(state_spec_of(svc), svc);
    for (size_t i = 0; def && i < def->def->n_networks; i++) {
        uint32_t address;
        struct network *n = asked_of(s, svc, def, i, &address);
        if (n && index_get(&n->reserved, address) == svc) index_del(&n->reserved, address);
    }
}

static_assert(LIMIT_NETWORKS <= 32, "a bit for each");

uint32_t net_unreserved(const struct state *s, const struct service *svc) {
    const struct spec_service *def = state_def_in(state_spec_of(svc), svc);
    uint32_t bits = 0, address;
    for (size_t i = 0; def && i < def->def->n_networks; i++) {
        const struct network *n = asked_of(s, svc, def, i, &address);
        if (n && index_get(&n->reserved, address) != svc) bits |= 1U << i;
    }
    return bits;
}

int net_reserve_but(struct state *s, struct service *svc, uint32_t unreserved) {
    const struct spec_service *def = state_def_in(state_spec_of(svc), svc);
    for (size_t i = 0; def && i < def->def->n_networks; i++) {
        uint32_t address;
        struct network *n = unreserved >> i & 1 ? NULL : asked_of(s, svc, def, i, &address);
        if (n && index_set(&n->reserved, address, svc) < 0) return -ENOMEM;
    }
    return 0;
}

int net_reserve(struct state *s, struct service *svc) {
    return net_reserve_but(s, svc, 0);
}

static int delete_network(struct state *s, struct network *n) {
    char name[STATE_NETWORK_KEY_MAX];
    state__network_key(n->tenant, n->name, name);
    if (map_get(&s->network_names, name) == n) map_del(&s->network_names, name);
    index_del(&s->networks, n->id);
    let_rest(s, 0, n->subnet, s->applied_idx, n->tenant);
    int r = state__add_tombstone(s, TOMB_NETWORK, n->id, NULL, NULL);
    net_free_network(n);
    return r;
}

int net_retire(struct state *s, struct network *n) {
    n->retired = true;
    return n->n_users ? 0 : delete_network(s, n);
}

struct network *net_find_retired(const struct app *a, const Orlop__Network *def) {
    if (!a || a->removing || a->state->rules < RULES_NETWORK_RETURNS) return NULL;
    struct network *found = NULL;
    list_each (it, &a->networks) {
        struct network *n = list_entry(it, struct network, app_link);
        if (!str_eq(n->key, def->key) || !net_is_compatible(a->state, n, def)) continue;
        if (!n->retired) return NULL;
        if (!found || n->id < found->id) found = n; /* a snapshot may change the list's order */
    }
    return found;
}

int net_reinstate(struct state *s, struct network *n) {
    char name[STATE_NETWORK_KEY_MAX];
    n->retired = false;
    state__touch_network(s, n);
    return map_set(&s->network_names, state__network_key(n->tenant, n->name, name), n);
}

static int leave(struct state *s, struct network *n) {
    ensure(n->n_users > 0);
    n->n_users--;
    return n->retired && !n->n_users ? delete_network(s, n) : 0;
}

int net_release(struct state *s, uint32_t network, uint32_t address, uint64_t barrier_idx) {
    struct network *n = state_network(s, network);
    if (!n) return 0;
    int r = hold(s, n->id, address); /* what rests has a row */
    if (r < 0) return r;
    let_rest(s, n->id, address, barrier_idx, ""); /* its own network's */
    blocks_release_address(s, n, address);
    net_ipv6_release(s, n, address);
    return leave(s, n);
}

int net_release_task(struct state *s, struct task *t) {
    uint64_t barrier = t->drain_idx ? t->drain_idx : s->applied_idx;
    for (size_t i = 0; i < t->n_addresses; i++) {
        int r = net_release(s, t->addresses[i].network, t->addresses[i].address, barrier);
        if (r < 0) return r;
    }
    return net_settle_vips(s, t->service);
}

/* --- addresses -----------------------------------------------------------------------------------
 */

/* The first or last address of what N may have been before it grew: containers of that time take it for a broadcast. */
static bool was_an_end(const struct state *s, const struct network *n, uint32_t address) {
    uint32_t hosts = ~net_mask(NET_SUBNET_PREFIX);
    return ((address + 1) & hosts) <= 1 && s->rules >= RULES_NETWORKS_GROW &&
           ((address ^ s->pools.networks) & net_mask(s->pools.networks_len)) == 0 &&
           !index_get(&n->reserved, address);
}

static const struct node *node_with_address(const struct state *s, const char *address) {
    list_each (it, &s->nodes_changed) {
        const struct node *n = list_entry(it, struct node, changed);
        for (size_t i = 0; i < n->inventory->n_addresses; i++)
            if (str_eq(n->inventory->addresses[i], address)) return n;
    }
    return NULL;
}

int net_address_free(const struct state *s, const struct network *n, uint32_t address,
                     const struct service *svc, struct err *why) {
    char text[STR_IPV4_MAX];
    uint32_t host = address & ~net_mask(n->prefix_len);
    if (!net_contains(n, address) || host == 0 || host == ~net_mask(n->prefix_len) ||
        address == n->gateway || was_an_end(s, n, address))
        return err_say(why, -EINVAL, "address %s is not a host address in network %s",
                       str_from_ipv4(address, text), n->name);
    const struct node *node =
        n->macvlan ? node_with_address(s, str_from_ipv4(address, text)) : NULL;
    if (node) return err_say(why, -EADDRINUSE, "address %s belongs to node %s", text, node->name);
    const struct service *owner = index_get(&n->reserved, address);
    if (owner && owner != svc)
        return err_say(why, -EADDRINUSE, "address %s is reserved for service %s",
                       str_from_ipv4(address, text), owner->name);
    bool held = blocks_holder(n, address);
    const struct holding *h = state_holding(s, n->id, address);
    if (!held && (!h || rested(s, h) || owner)) return 0;
    if (!why) return -EADDRINUSE; /* the planner asks this of each one at rest */
    return err_say(why, -EADDRINUSE, "address %s is %s", str_from_ipv4(address, text),
                   held ? "in use" : "reserved for a short time after its last use");
}

/* --- VIPs ----------------------------------------------------------------------------------------
 */

static uint32_t pick_vip(struct state *s) {
    uint32_t hosts = ~net_mask(s->pools.vips_len);
    for (uint32_t i = 0; i < hosts; i++) {
        uint32_t host = s->next_vip++ % hosts;
        const struct holding *h = state_holding(s, 0, s->pools.vips + host);
        if (host && (!h || rested(s, h))) return s->pools.vips + host;
    }
    return 0; /* the service has no VIP then; names still list its tasks */
}

static bool uses(const struct state *s, const struct spec *spec, const struct spec_service *def,
                 uint32_t network) {
    for (size_t i = 0; i < def->def->n_networks; i++) {
        const struct network *n = state_network_of(s, spec, def->def->networks[i]->network);
        if (n && n->id == network) return true;
    }
    return false;
}

static bool still_needed(const struct state *s, const struct service *svc, uint32_t network) {
    const struct spec_service *def =
        svc->removed || svc->app->removing ? NULL : state_def_in(state_spec_of(svc), svc);
    if (def && uses(s, state_spec_of(svc), def, network)) return true;
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        for (size_t i = 0; t->holds && i < t->n_addresses; i++)
            if (t->addresses[i].network == network) return true;
    }
    return false;
}

int net_drop_vips(struct state *s, struct service *svc,
                  bool (*keep)(const struct state *s, const struct service *svc,
                               uint32_t network)) {
    size_t kept = 0;
    int r = 0;
    for (size_t i = 0; i < svc->n_vips && !r; i++) {
        struct vip v = svc->vips[i];
        if (keep && keep(s, svc, v.network)) {
            svc->vips[kept++] = v;
            continue;
        }
        let_rest(s, 0, v.address, s->applied_idx, svc->app->spec->app->tenant);
        index_del(&state_network(s, v.network)->services, svc->id);
        r = state__add_tombstone(s, TOMB_SERVICE, state_view_id(svc, v.network), NULL, NULL);
        if (!r) r = leave(s, state_network(s, v.network));
    }
    svc->n_vips = kept;
    return r;
}

static int add_vip(struct state *s, struct service *svc, struct network *n) {
    for (size_t i = 0; i < svc->n_vips; i++)
        if (svc->vips[i].network == n->id) return 0;
    struct vip *v = mem_resize(svc->vips, svc->n_vips + 1, sizeof *v);
    if (!v) return -ENOMEM;
    svc->vips = v;
    if (index_set(&n->services, svc->id, svc) < 0) return -ENOMEM;
    uint32_t address = pick_vip(s);
    svc->vips[svc->n_vips++] = (struct vip){n->id, address};
    n->n_users++;
    state__touch_service(s, svc);
    return address ? hold(s, 0, address) : 0;
}

int net_settle_vips(struct state *s, struct service *svc) {
    int r = net_drop_vips(s, svc, still_needed);
    if (r < 0 || svc->removed || svc->app->removing) return r;
    const struct spec_service *def = state_def_in(state_spec_of(svc), svc);
    for (size_t i = 0; def && i < def->def->n_networks && !r; i++) {
        struct network *n = state_network_of(s, state_spec_of(svc), def->def->networks[i]->network);
        if (n) r = add_vip(s, svc, n);
    }
    return r;
}
