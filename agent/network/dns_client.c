// SPDX-License-Identifier: Apache-2.0
#include "agent/network/dns_client.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <stdio.h>

#include "agent/store/store.h"
#include "proto/base/str.h"
#include "proto/model/egress.h"
#include "proto/model/ipv6.h"
#include "proto/model/tenant.h"
#include "proto/model/value.h"

enum { LINK_LOCAL_LEN = 16, CACHE_MAX = 8192, DNS_PORT = 53 };
static const uint32_t link_local = 0xa9fe0000; /* 169.254.0.0 */

/* An exited task keeps its address until it is gone, because containers that share its network
 * namespace still query from it. Its replacement gets another address. */
static bool has_address(const struct astore_task *t, uint32_t address) {
    bool gone = t->end && t->end->gone;
    for (size_t k = 0; !gone && k < t->spec->n_addresses; k++)
        if (t->spec->addresses[k]->address == address) return true;
    return false;
}

/* Runs for every query, at a rate that tenants control, so PLACES caches each task's position in
 * the map. */
const Orlop__TaskSpec *dns_client_find_task_by_address(const struct map *tasks, struct map *places,
                                                       uint32_t address) {
    char key[STR_IPV4_MAX];
    void *t;
    size_t at = (uintptr_t) map_get(places, str_from_ipv4(address, key));
    if (!map_next(tasks, &at, NULL, &t) || !has_address(t, address)) {
        at = 0;
        do
            if (!map_next(tasks, &at, NULL, &t)) return NULL;
        while (!has_address(t, address));
        if (map_len(places) == CACHE_MAX) map_fini(places);
        (void) map_set(places, key, (void *) (uintptr_t) (at - 1)); /* only a cache */
    }
    return ((const struct astore_task *) t)->spec;
}

static bool in_subnet(uint32_t address, uint32_t subnet, uint32_t prefix_len) {
    return value_subnets_overlap(address, 32, subnet, prefix_len);
}

static bool is_on_network(const Orlop__TaskSpec *task, uint32_t network) {
    for (size_t i = 0; i < task->n_addresses; i++)
        if (task->addresses[i]->network == network) return true;
    return false;
}

static bool may_use_ipv4_server(const Orlop__TaskSpec *task, const struct map *networks,
                                const struct pools *p, uint32_t server) {
    void *value;
    for (size_t i = 0; map_next(networks, &i, NULL, &value);) {
        const Orlop__ViewNetwork *n = ((const struct astore_object *) value)->message;
        if (in_subnet(server, n->subnet, n->prefix_len)) return is_on_network(task, n->id);
    }
    return !in_subnet(server, p->networks, p->networks_len) &&
           !in_subnet(server, p->vips, p->vips_len) &&
           !in_subnet(server, link_local, LINK_LOCAL_LEN);
}

/* Also accepts ::ffff:a.b.c.d. Returns false if SERVER is not an IPv4 address. */
static bool ipv4_of(const char *server, uint32_t *ret) {
    struct in6_addr a;
    if (str_to_ipv4(server, ret) == 0) return true;
    if (inet_pton(AF_INET6, server, &a) != 1 || !IN6_IS_ADDR_V4MAPPED(&a)) return false;
    *ret = ntohl(a.s6_addr32[3]);
    return true;
}

/* True for the task itself, and for global addresses outside container networks. */
static bool may_use_ipv6_server(const struct map *networks, const char *server) {
    static const struct cidr loopback = {{[15] = 1}, 128, true}, global = {{0x20}, 3, true};
    struct ipv6_network v6;
    struct cidr address;
    void *value;
    if (!ipv6_parse(server, &address)) return false;
    for (size_t i = 0; map_next(networks, &i, NULL, &value);) {
        const Orlop__ViewNetwork *n = ((const struct astore_object *) value)->message;
        if (ipv6_network_parse(n->ipv6, &v6) && cidr_contains(&v6.subnet, &address)) return false;
    }
    return cidr_contains(&loopback, &address) || cidr_contains(&global, &address);
}

static bool has_ipv6(const Orlop__TaskSpec *task) {
    for (size_t i = 0; i < task->n_addresses; i++)
        if (!str_empty(task->addresses[i]->address6)) return true;
    return false;
}

/* --- egress policies --- */

static const Orlop__ViewNetwork *network_at(const Orlop__TaskSpec *task, size_t i,
                                            const struct map *networks) {
    char key[16];
    snprintf(key, sizeof key, "%" PRIu32, task->addresses[i]->network);
    const struct astore_object *o = map_get(networks, key);
    return o ? o->message : NULL;
}

/* All networks of a task belong to its tenant, and carry the same policy. */
static const char *tenant_egress_policy(const Orlop__TaskSpec *task, const struct map *networks) {
    for (size_t i = 0; i < task->n_addresses; i++) {
        const Orlop__ViewNetwork *n = network_at(task, i, networks);
        if (n) return n->egress;
    }
    return EGRESS_NONE;
}

static const char *service_egress_policy(const Orlop__TaskSpec *task) {
    return task->sandbox ? task->sandbox->egress : task->spec->egress;
}

enum dns_access dns_client_check_egress_policy(const Orlop__TaskSpec *task,
                                               const struct map *networks,
                                               const struct dns_query *q) {
    const char *tenant = tenant_egress_policy(task, networks),
               *service = service_egress_policy(task);
    const char *name = q->plain ? q->name : ""; /* a dot within a label would fake a subdomain */
    if (!egress_allows_query(tenant, name) || !egress_allows_query(service, name))
        return DNS_ACCESS_DENY;
    if (q->type == DNS_AAAA && !has_ipv6(task)) return DNS_ACCESS_ALLOW;
    return egress_lists_name(tenant, name) || egress_lists_name(service, name) ? DNS_ACCESS_HOLD
                                                                               : DNS_ACCESS_ALLOW;
}

/* True for the task itself, and for other containers on its networks. */
static bool is_server_on_task_network(const Orlop__TaskSpec *task, const struct map *networks,
                                      uint32_t server) {
    for (size_t i = 0; i < task->n_addresses; i++) {
        const Orlop__ViewNetwork *n = network_at(task, i, networks);
        if (n && in_subnet(server, n->subnet, n->prefix_len)) return true;
    }
    return server >> 24 == IN_LOOPBACKNET;
}

static bool egress_allows_dns_server(const Orlop__TaskSpec *task, const struct map *networks,
                                     const char *server) {
    const char *tenant = tenant_egress_policy(task, networks),
               *service = service_egress_policy(task);
    struct cidr address;
    uint32_t v4;
    if (!*tenant && !*service) return true;
    /* The task's own server could return any address for an allowed name. */
    if (egress_has_dns_name_rules(tenant) || egress_has_dns_name_rules(service)) return false;
    if (ipv4_of(server, &v4)) {
        if (is_server_on_task_network(task, networks, v4)) return true;
        address = cidr_of_ipv4(v4);
    } else if (!cidr_parse(server, &address)) {
        return false;
    }
    return egress_allows_address(tenant, &address, DNS_PORT) &&
           egress_allows_address(service, &address, DNS_PORT);
}

size_t dns_client_allowed_servers(const Orlop__TaskSpec *task, const struct map *networks,
                                  const struct pools *pools,
                                  const char *ret[static CHECK_NAMESERVERS_MAX]) {
    const Orlop__Service *s = task->spec;
    uint32_t address;
    size_t n = 0;
    for (size_t i = 0; i < s->n_dns && n < CHECK_NAMESERVERS_MAX; i++) {
        if (!egress_allows_dns_server(task, networks, s->dns[i])) continue;
        if (!tenant_of(task->app).set ||
            (ipv4_of(s->dns[i], &address) ? may_use_ipv4_server(task, networks, pools, address)
                                          : may_use_ipv6_server(networks, s->dns[i])))
            ret[n++] = s->dns[i];
    }
    return n;
}
