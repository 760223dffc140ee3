// SPDX-License-Identifier: Apache-2.0
/* Converts a view to a state, rejecting invalid or excess items individually. */
#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "compare.h"
#include "proto/base/log.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "proto/model/value.h"
#include "state_int.h"

static uint32_t mask(uint32_t prefix_len) {
    return prefix_len == 0 ? 0 : UINT32_MAX << (32 - prefix_len);
}

static bool address_in_subnet(uint32_t address, uint32_t subnet, uint32_t prefix_len) {
    return (address & mask(prefix_len)) == subnet;
}

/* --- networks --- */

const char *net__refusal_text(enum net__refusal why) {
    switch (why) {
    case NET__WANTED:
        break;
    case NET__TAKEN:
        return "its subnet is taken on this node";
    case NET__FOREIGN:
        return "its ID is not an Orlop link group";
    case NET__NO_SUBNET:
        return "its subnet is invalid";
    case NET__MEETS_POOL:
        return "its subnet overlaps a pool";
    case NET__NO_GATEWAY:
        return "its gateway is outside its subnet";
    case NET__MEETS_OTHER:
        return "its subnet overlaps that of another network";
    case NET__CROWDED:
        return "the limit of 4096 networks per node is exceeded";
    }
    return NULL;
}
static_assert(NET__NETWORKS_MAX == 4096, "as the text");

static enum net__refusal validate_network(const struct net_config *cfg,
                                          const Orlop__ViewNetwork *v) {
    if ((v->id & 0xffff0000) != NET__GROUP_BASE) return NET__FOREIGN;
    if (v->prefix_len < 8 || v->prefix_len > 30 || (v->subnet & ~mask(v->prefix_len)) != 0)
        return NET__NO_SUBNET;
    if (value_subnets_overlap(v->subnet, v->prefix_len, cfg->vip_pool, cfg->vip_pool_prefix) ||
        (v->prefix_len < cfg->task_pool_prefix &&
         value_subnets_overlap(v->subnet, v->prefix_len, cfg->task_pool, cfg->task_pool_prefix)))
        return NET__MEETS_POOL;
    return address_in_subnet(v->gateway, v->subnet, v->prefix_len) ? NET__WANTED : NET__NO_GATEWAY;
}

static int by_subnet(const void *a, const void *b) {
    const struct net__network *const *x = a, *const *y = b;
    int r = compare_u32(&(*x)->subnet, &(*y)->subnet);
    return r ? r : compare_u32(&(*x)->prefix_len, &(*y)->prefix_len);
}

/* Of two overlapping networks, keeps the one with the lower ID, which is usually the older. After
 * sorting by subnet, a nested subnet follows the one that contains it. */
static int refuse_overlaps(struct net__state *s) {
    auto_free struct net__network **sorted = mem_array(s->n_networks + 1, sizeof *sorted);
    size_t n = 0;
    if (!sorted) return -ENOMEM;
    for (size_t i = 0; i < s->n_networks; i++)
        if (!s->networks[i].refused) sorted[n++] = &s->networks[i];
    if (n > 1) qsort(sorted, n, sizeof *sorted, by_subnet);
    struct net__network *before = NULL;
    for (size_t i = 0; i < n; i++) {
        struct net__network *w = sorted[i];
        bool overlaps = before && value_subnets_overlap(w->subnet, w->prefix_len, before->subnet,
                                                        before->prefix_len);
        if (overlaps && before->id < w->id) {
            w->refused = NET__MEETS_OTHER;
            continue;
        }
        if (overlaps) before->refused = NET__MEETS_OTHER;
        before = w;
    }
    return 0;
}

static int add_networks(struct net__state *s, const struct net_config *cfg,
                        const struct net_view *view, struct err *err) {
    s->networks = mem_array(view->n_networks + 1, sizeof *s->networks);
    if (!s->networks) return err_set(err, -ENOMEM, "networks");
    for (size_t i = 0; i < view->n_networks; i++) {
        const Orlop__ViewNetwork *v = view->networks[i];
        s->networks[i] = (struct net__network){
            .id = v->id,
            .subnet = v->subnet,
            .prefix_len = v->prefix_len,
            .gateway = v->gateway,
            .internal = v->internal ? 1 : 0,
            .isolated = v->isolated ? 1 : 0,
            .of_tenant = *v->tenant ? 1 : 0,
            .refused = validate_network(cfg, v),
        };
    }
    qsort(s->networks, view->n_networks, sizeof *s->networks, compare_u32);
    size_t wanted = 0;
    for (size_t i = 0; i < view->n_networks; i++) {
        struct net__network w = s->networks[i];
        if (s->n_networks && s->networks[s->n_networks - 1].id == w.id) continue; /* duplicate */
        if (!w.refused && ++wanted > NET__NETWORKS_MAX) w.refused = NET__CROWDED;
        s->networks[s->n_networks++] = w;
    }
    return refuse_overlaps(s) < 0 ? err_set(err, -ENOMEM, "networks") : 0;
}

/* A tenant's connection limit is split into parts, because the kernel scans all counted connections
 * before it adds one. This keeps each scan to a few hundred entries. */
static uint32_t connection_limit_per_shard(uint32_t connections) {
    return (connections - 1) / NET__SHARE_PARTS + 1;
}

/* An existing kernel counter keeps its original limit, so the limit is part of the key. */
uint32_t net_tenant_conn_limit_key(const Orlop__ViewNetwork *n) {
    uint64_t hash =
        str_hash(n->tenant, strlen(n->tenant)) + connection_limit_per_shard(n->connections);
    return (uint32_t) (hash * NET__SHARE_PARTS);
}

static int add_tenant_connection_limits(struct net__state *s, const struct net_view *view,
                                        struct err *err) {
    s->shares = mem_array(view->n_networks + 1, sizeof *s->shares);
    if (!s->shares) return err_set(err, -ENOMEM, "networks");
    for (size_t i = 0; i < view->n_networks; i++) {
        const Orlop__ViewNetwork *v = view->networks[i];
        if (!v->connections || (v->id & 0xffff0000) != NET__GROUP_BASE) continue;
        s->shares[s->n_shares++] =
            (struct net__share){.network = v->id,
                                .owner = net_tenant_conn_limit_key(v),
                                .each = connection_limit_per_shard(v->connections)};
    }
    if (s->n_shares) qsort(s->shares, s->n_shares, sizeof *s->shares, compare_u32);
    return 0;
}

/* --- service validation --- */

static const char *port_error(const Orlop__Port *p) {
    uint32_t address;
    if (p->published == 0) return NULL; /* not chosen yet */
    if (p->published > UINT16_MAX || p->target == 0 || p->target > UINT16_MAX)
        return "one of its published ports is invalid";
    if (str_empty(p->host_ip) || strchr(p->host_ip, ':')) return NULL;
    return str_to_ipv4(p->host_ip, &address) < 0
               ? "one of its published ports has an invalid host address"
               : NULL;
}

static const char *service_error(const struct net__state *s, const struct net_config *cfg,
                                 const Orlop__ViewService *v) {
    const struct net__network *net = net__state_network(s, v->network);
    const char *wrong = NULL;
    if (!net) return "its network is unknown to this node";
    if (net->refused > NET__TAKEN) return "its network was rejected";
    if (v->vip != 0 && !address_in_subnet(v->vip, cfg->vip_pool, cfg->vip_pool_prefix))
        return "its virtual address is outside of the pool";
    for (size_t i = 0; i < v->n_endpoints; i++)
        if (!address_in_subnet(v->endpoints[i]->address, net->subnet, net->prefix_len))
            return "a replica's address is outside its network";
    for (size_t i = 0; !wrong && i < v->n_ports; i++) wrong = port_error(v->ports[i]);
    return wrong;
}

/* --- capacity limit --- */

struct load { /* of a service */
    /* Weight: the tenant's total targets, or the service's if it has no tenant. */
    uint64_t targets, weight;
    size_t service;
    const char *wrong;
};

static uint32_t ip_protocol(const Orlop__Port *p) {
    return p->protocol == ORLOP__PORT__PROTOCOL__UDP ? IPPROTO_UDP : IPPROTO_TCP;
}

/* Includes replicas that are not serving, because the node that picked one may have a newer or
 * older view. Fills RET unless it is NULL, and returns the count. */
static size_t list_peer_reachable_targets(const Orlop__ViewService *v, struct net__open *ret) {
    size_t n = 0;
    for (size_t k = 0; k < v->n_route_ports; k++)
        for (size_t i = 0; i < v->n_endpoints; i++, n++)
            if (ret)
                ret[n] = (struct net__open){{(uint32_t) v->id, (uint32_t) (v->id >> 32)},
                                            v->endpoints[i]->address,
                                            IPPROTO_TCP,
                                            (uint16_t) v->route_ports[k]};
    for (size_t k = 0; k < v->n_ports; k++) {
        const Orlop__Port *p = v->ports[k];
        if (!p->published || p->host) continue; /* mode: host is never forwarded between nodes */
        struct net__open o = {.service = {(uint32_t) v->id, (uint32_t) (v->id >> 32)},
                              .protocol = ip_protocol(p),
                              .port = p->target};
        for (size_t i = 0; i < v->n_endpoints; i++) {
            if (p->slot && v->endpoints[i]->slot != p->slot) continue;
            o.address = v->endpoints[i]->address;
            if (ret) ret[n] = o;
            n++;
        }
    }
    return n;
}

static uint64_t count_targets(const struct net__state *s, const Orlop__ViewService *v) {
    uint64_t serving = 0, n = 0, opens = s->own.number ? list_peer_reachable_targets(v, NULL) : 0;
    for (size_t i = 0; i < v->n_endpoints; i++) serving += v->endpoints[i]->serving ? 1 : 0;
    if (v->vip) n += serving;
    for (size_t i = 0; i < v->n_ports; i++)
        if (v->ports[i]->published) n += v->ports[i]->slot ? 1 : serving;
    return n > opens ? n : opens;
}

static int by_weight(const void *a, const void *b) {
    const struct load *x = a, *y = b;
    if (x->weight != y->weight) return x->weight < y->weight ? -1 : 1;
    if (x->targets != y->targets) return x->targets < y->targets ? -1 : 1;
    return (x->service > y->service) - (x->service < y->service);
}

static int by_index(const void *a, const void *b) {
    const struct load *x = a, *y = b;
    return (x->service > y->service) - (x->service < y->service);
}

/* Weights are per tenant, because a tenant could split its targets over many small services. */
static int weigh_services_by_tenant(struct load *loads, Orlop__ViewService *const *services,
                                    size_t n) {
    char tenant[TENANT_FULL_MAX];
    struct map firsts = {0}; /* tenant -> the load that holds its total */
    int r = 0;
    for (size_t i = 0; r == 0 && i < n; i++) {
        struct load *first = map_get(&firsts, tenant_beside(services[i]->app, "", tenant));
        (first ? first : &loads[i])->weight += loads[i].targets;
        if (!first && *tenant) r = map_set(&firsts, tenant, &loads[i]);
    }
    for (size_t i = 0; i < n; i++) {
        const struct load *first = map_get(&firsts, tenant_beside(services[i]->app, "", tenant));
        if (first) loads[i].weight = first->weight;
    }
    map_fini(&firsts);
    return r;
}

/* Above NET__TARGETS_MAX, rejects the services with the highest weight first. */
static int reject_services_over_capacity(struct load *loads, Orlop__ViewService *const *services,
                                         size_t n) {
    uint64_t all = 0;
    for (size_t i = 0; i < n; i++) all += loads[i].targets;
    if (all <= NET__TARGETS_MAX) return 0;
    if (weigh_services_by_tenant(loads, services, n) < 0) return -ENOMEM;
    qsort(loads, n, sizeof *loads, by_weight);
    all = 0;
    for (size_t i = 0; i < n; i++) {
        if (all + loads[i].targets <= NET__TARGETS_MAX)
            all += loads[i].targets;
        else
            loads[i].wrong = "its replicas times its published ports exceed the node's remaining "
                             "load balancer capacity";
    }
    qsort(loads, n, sizeof *loads, by_index);
    return 0;
}

static int validate_and_size_services(const struct net__state *s, const struct net_config *cfg,
                                      Orlop__ViewService *const *services, size_t n,
                                      struct load **ret) {
    auto_free struct load *loads = mem_array(n + 1, sizeof *loads);
    if (!loads) return -ENOMEM;
    for (size_t i = 0; i < n; i++) {
        loads[i] = (struct load){.service = i, .wrong = service_error(s, cfg, services[i])};
        if (!loads[i].wrong) loads[i].targets = count_targets(s, services[i]);
    }
    int r = reject_services_over_capacity(loads, services, n);
    if (r == 0) *ret = steal_ptr(&loads);
    return r;
}

/* --- forwards --- */

/* Collects V's serving endpoints (only SLOT's, if set) as sorted, unique targets with PORT. */
static int collect_targets(const Orlop__ViewService *v, uint16_t port, uint32_t slot,
                           struct net__forward *f) {
    f->slots = mem_array(v->n_endpoints + 1, sizeof *f->slots);
    if (!f->slots) return -ENOMEM;
    uint32_t n = 0;
    for (size_t i = 0; i < v->n_endpoints; i++) {
        const Orlop__Endpoint *e = v->endpoints[i];
        if (e->serving && (!slot || e->slot == slot))
            f->slots[n++] = (net__target) e->address << 16 | port;
    }
    if (n > 1) qsort(f->slots, n, sizeof *f->slots, compare_u64);
    for (uint32_t i = 0; i < n && f->n_live < NET__SLOTS_MAX; i++)
        if (i == 0 || f->slots[i] != f->slots[f->n_live - 1]) f->slots[f->n_live++] = f->slots[i];
    f->n_loaded = f->n_live;
    return 0;
}

static int add_forward(struct net__state *s, const struct net__key *key,
                       const Orlop__ViewService *v, const Orlop__Port *port) {
    struct net__forward f = {.key = *key, .service = v->id, .here = port && port->host};
    int r = collect_targets(v, port ? (uint16_t) port->target : 0, port ? port->slot : 0, &f);
    if (r < 0 || f.n_live == 0) {
        mem_free(f.slots);
        return r;
    }
    s->forwards[s->n_forwards++] = f;
    return 0;
}

static bool has_ipv6(const struct net__state *s, const Orlop__ViewService *v) {
    const struct net__network *n = s->ipv6 ? net__state_network(s, v->network) : NULL;
    return n && ipv6_map_network(s->ipv6, n->subnet);
}

/* False if P is not published in this family, or only on an address that the proxy serves. */
static bool published_port_key(const Orlop__Port *p, bool v6, struct net__key *ret) {
    static const struct cidr unroutable[] = {
        {{127}, 8, false}, {{[15] = 1}, 128, true}, {{0xfe, 0x80}, 10, true}};
    const struct cidr any = {.prefix_len = v6 ? 128 : 32, .v6 = v6};
    struct cidr host = any;
    if (!str_empty(p->host_ip) && (!cidr_parse(p->host_ip, &host) || host.v6 != v6)) return false;
    for (size_t i = 0; i < array_len(unroutable); i++)
        if (cidr_contains(&unroutable[i], &host)) return false;
    *ret = (struct net__key){.kind = cidr_compare(&host, &any) ? NET__PUB_ONE : NET__PUB_ANY,
                             .protocol = ip_protocol(p),
                             .port = p->published};
    if (v6) ret->address6 = host;
    return v6 || ret->kind == NET__PUB_ANY || str_to_ipv4(p->host_ip, &ret->address) == 0;
}

static int add_port(struct net__state *s, const struct net_config *cfg, const Orlop__ViewService *v,
                    const Orlop__Port *p) {
    struct net__key key;
    if (p->published == 0 || (cfg->forwards && !cfg->forwards(cfg->arg, p))) return 0;
    int r = published_port_key(p, false, &key) ? add_forward(s, &key, v, p) : 0;
    return r == 0 && has_ipv6(s, v) && published_port_key(p, true, &key)
               ? add_forward(s, &key, v, p)
               : r;
}

static int add_service(struct net__state *s, const struct net_config *cfg,
                       const Orlop__ViewService *v) {
    int r = 0;
    if (v->vip != 0)
        r = add_forward(s, &(struct net__key){.kind = NET__VIP, .address = v->vip}, v, NULL);
    if (r == 0 && v->vip != 0 && has_ipv6(s, v)) {
        const struct net__key key = {.kind = NET__VIP, .address6 = ipv6_vip(v->network, v->vip)};
        r = add_forward(s, &key, v, NULL);
    }
    for (size_t i = 0; r == 0 && i < v->n_ports; i++) r = add_port(s, cfg, v, v->ports[i]);
    return r;
}

/* Lists the targets to which other nodes may forward clients. */
static int add_peer_reachable_targets(struct net__state *s, Orlop__ViewService *const *services,
                                      size_t n_services, const struct load *loads) {
    size_t n = 0, kept = 0;
    if (!s->own.number) n_services = 0;
    for (size_t i = 0; i < n_services; i++)
        n += loads[i].wrong ? 0 : list_peer_reachable_targets(services[i], NULL);
    s->opens = mem_array(n + 1, sizeof *s->opens);
    if (!s->opens) return -ENOMEM;
    n = 0;
    for (size_t i = 0; i < n_services; i++)
        n += loads[i].wrong ? 0 : list_peer_reachable_targets(services[i], &s->opens[n]);
    if (n > 1) qsort(s->opens, n, sizeof *s->opens, net__by_open);
    for (size_t i = 0; i < n; i++) /* published ports may share a target */
        if (kept == 0 || net__by_open(&s->opens[kept - 1], &s->opens[i]))
            s->opens[kept++] = s->opens[i];
    s->n_opens = kept;
    return 0;
}

static int by_service(const void *a, const void *b) {
    const struct net__left *x = a, *y = b;
    return (x->service > y->service) - (x->service < y->service);
}

const char *net__state_service_rejection(const struct net__state *s, uint64_t service) {
    struct net__left probe = {.service = service};
    const struct net__left *found =
        s->n_left ? bsearch(&probe, s->left, s->n_left, sizeof probe, by_service) : NULL;
    return found ? found->why : NULL;
}

static int add_services(struct net__state *s, const struct net_config *cfg,
                        Orlop__ViewService *const *services, size_t n_services, struct err *err) {
    auto_free struct load *loads = NULL;
    size_t n = n_services, n_left = 0;
    int r = validate_and_size_services(s, cfg, services, n_services, &loads);
    if (r < 0) return err_set(err, r, "services");
    for (size_t i = 0; i < n_services; i++) {
        n += services[i]->n_ports;
        n_left += loads[i].wrong != NULL;
    }
    s->forwards = mem_array((s->ipv6 ? 2 * n : n) + 1, sizeof *s->forwards);
    s->left = mem_array(n_left + 1, sizeof *s->left);
    if (!s->forwards || !s->left) return err_set(err, -ENOMEM, "services");
    for (size_t i = 0; r == 0 && i < n_services; i++) {
        if (loads[i].wrong)
            s->left[s->n_left++] = (struct net__left){services[i]->id, loads[i].wrong};
        else
            r = add_service(s, cfg, services[i]);
    }
    if (r == 0) r = add_peer_reachable_targets(s, services, n_services, loads);
    if (s->n_left > 1) qsort(s->left, s->n_left, sizeof *s->left, by_service);
    return r < 0 ? err_set(err, r, "services") : 0;
}

/* The scheduler and the proxy's port reservation normally prevent two services from sharing a VIP
 * or a published port. If it still happens, one of them wins, so that the update does not fail. */
static void drop_duplicate_forwards(struct net__state *s) {
    size_t n = 0;
    for (size_t i = 0; i < s->n_forwards; i++) {
        if (n > 0 && net__by_key(&s->forwards[n - 1], &s->forwards[i]) == 0) {
            log_debug("net.double", "kind=%u port=%u", s->forwards[i].key.kind,
                      s->forwards[i].key.port);
            s->doubled = true;
            mem_free(s->forwards[i].slots);
        } else {
            s->forwards[n++] = s->forwards[i];
        }
    }
    s->n_forwards = n;
}

static void sort_forwards(struct net__state *s) {
    if (s->n_forwards > 1) qsort(s->forwards, s->n_forwards, sizeof *s->forwards, net__by_key);
    drop_duplicate_forwards(s);
}

/* --- tasks of this node --- */

static int by_task(const void *a, const void *b) {
    const struct net_local *const *x = a, *const *y = b;
    int r = strcmp((*x)->task, (*y)->task);
    return r ? r : compare_u32(&(*x)->address, &(*y)->address);
}

static void add_hairpin_snat(struct net__state *s, uint32_t source, uint32_t destination,
                             uint32_t gateway) {
    s->selfs[s->n_selfs++] = (struct net__self){source, destination, gateway};
}

/* A task in several networks reaches a VIP of network B through its default route, with its link
 * and source address in network A. Allow that, and SNAT it to the task's address in B. */
static void add_cross_network_snat(struct net__state *s, const struct net_local *a,
                                   const struct net_local *b) {
    const struct net__network *n = s->own.number ? net__state_network(s, b->network) : NULL;
    s->crosses[s->n_crosses++] = (struct net__cross){.source = a->address,
                                                     .group = b->network,
                                                     .address = b->address,
                                                     .subnet = n ? n->subnet : 0,
                                                     .prefix_len = n ? n->prefix_len : 0};
    add_hairpin_snat(s, a->address, b->address, b->gateway);
}

/* Counts the pairs from a task's default-route address to its other addresses, and adds them to
 * FILL unless it is NULL. */
static size_t cross_network_pairs(const struct net_local *const *local, size_t n,
                                  struct net__state *fill) {
    size_t count = 0;
    for (size_t i = 0, end; i < n; i = end) {
        for (end = i + 1; end < n && str_eq(local[end]->task, local[i]->task);) end++;
        for (size_t a = i; a < end; a++)
            for (size_t b = i; b < end && local[a]->asks; b++) {
                if (local[a]->network == local[b]->network) continue;
                count++;
                if (fill) add_cross_network_snat(fill, local[a], local[b]);
            }
    }
    return count;
}

static size_t sort_and_dedupe_pairs(void *array, size_t n, size_t size) {
    char *p = array;
    size_t kept = 0;
    if (n > 1) qsort(p, n, size, net__by_pair);
    for (size_t i = 0; i < n; i++) {
        if (kept > 0 && net__by_pair(p + (kept - 1) * size, p + i * size) == 0) continue;
        memmove(p + kept++ * size, p + i * size, size);
    }
    return kept;
}

/* Pairs each local address with itself and with its task's other addresses. Addresses beyond
 * NET__LOCAL_MAX are omitted; see net_has_task(). */
static int add_local_task_snat(struct net__state *s, const struct net_local *local, size_t n_local,
                               struct err *err) {
    auto_free const struct net_local **sorted = mem_array(n_local + 1, sizeof *sorted);
    if (!sorted) return err_set(err, -ENOMEM, "task addresses");
    for (size_t i = 0; i < n_local; i++) sorted[i] = &local[i];
    if (n_local > 1) qsort(sorted, n_local, sizeof *sorted, by_task);
    if (n_local > NET__LOCAL_MAX) n_local = NET__LOCAL_MAX;
    size_t n = cross_network_pairs(sorted, n_local, NULL);
    s->crosses = mem_array(n + 1, sizeof *s->crosses);
    s->selfs = mem_array(n_local + n + 1, sizeof *s->selfs);
    if (!s->selfs || !s->crosses) return err_set(err, -ENOMEM, "task addresses");
    for (size_t i = 0; i < n_local; i++)
        add_hairpin_snat(s, sorted[i]->address, sorted[i]->address, sorted[i]->gateway);
    cross_network_pairs(sorted, n_local, s);
    s->n_selfs = sort_and_dedupe_pairs(s->selfs, s->n_selfs, sizeof *s->selfs);
    s->n_crosses = sort_and_dedupe_pairs(s->crosses, s->n_crosses, sizeof *s->crosses);
    return 0;
}

/* --- entry points --- */

int net__state_from_view(const struct net_config *cfg, const struct net_view *view,
                         struct net__state **ret, struct err *err) {
    struct net__state *s = net__state_new();
    if (!s) return err_set(err, -ENOMEM, "network state");
    int r = add_networks(s, cfg, view, err);
    if (r == 0 && cfg->ipv6 && net__state_add_ipv6(s, view) < 0)
        r = err_set(err, -ENOMEM, "networks");
    if (r == 0) r = add_tenant_connection_limits(s, view, err);
    if (r == 0 && view->own.number) r = net__state_add_peers(s, cfg, view, err);
    if (r == 0) r = add_services(s, cfg, view->services, view->n_services, err);
    if (r == 0 && view->own.number)
        r = net__state_limit_host_mode_ports(s, view->local, view->n_local, err);
    if (r == 0) sort_forwards(s);
    if (r == 0) r = add_local_task_snat(s, view->local, view->n_local, err);
    if (r < 0) {
        net__state_free(s);
        return r;
    }
    *ret = s;
    return 0;
}

/* Problems with routes are reported for the node as a whole, and IPv6 routes are reconciled that way. */
static int add_changed_routes(struct net__state *s, const struct net_config *cfg,
                              const struct net__state *loaded, const struct net_view *view,
                              struct err *err) {
    if (loaded->unreachable[0] || loaded->dual_stack) return -EAGAIN;
    for (size_t i = 0; i < view->n_networks; i++) {
        const struct net__network *n = net__state_network(loaded, view->networks[i]->id);
        if (!n || n->refused) return -EAGAIN;
    }

    int r = net__state_add_peers(s, cfg, view, err);
    s->n_peers = s->n_machines = 0; /* they are unchanged */
    if (r < 0) return r;
    return s->unreachable[0] || loaded->n_remotes + s->n_remotes > NET__REMOTES_MAX ? -EAGAIN : 0;
}

/* Builds a partial state with only the items in CHANGE, using the networks of LOADED. */
int net__state_from_change(const struct net_config *cfg, const struct net__state *loaded,
                           const struct net_change *change, struct net__state **ret,
                           struct err *err) {
    struct net__state *s = net__state_new();
    if (!s) return err_set(err, -ENOMEM, "network state");
    s->networks = loaded->networks; /* borrowed while the services are validated */
    s->n_networks = loaded->n_networks;
    s->own = loaded->own;
    s->dual_stack = loaded->dual_stack;
    s->ipv6 = loaded->ipv6;
    int r = add_services(s, cfg, change->services, change->n_services, err);
    if (r == 0 && s->n_left) r = -EAGAIN;                /* rejections need a full update */
    for (size_t i = 0; r == 0 && i < s->n_forwards; i++) /* Needs the full list of local tasks. */
        if (s->forwards[i].here && s->own.number) r = -EAGAIN;
    if (r == 0) sort_forwards(s);
    if (r == 0) r = add_local_task_snat(s, change->local, change->n_local, err);
    if (r == 0 && change->rerouted && change->rerouted->own.number)
        r = add_changed_routes(s, cfg, loaded, change->rerouted, err);
    s->networks = NULL;
    s->n_networks = 0;
    if (r < 0) {
        net__state_free(s);
        return r;
    }
    *ret = s;
    return 0;
}
