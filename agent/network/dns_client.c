// SPDX-License-Identifier: Apache-2.0
#include "agent/network/dns_client.h"

#include <arpa/inet.h>

#include "agent/store/store.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "proto/model/value.h"

enum { LINK_LOCAL_LEN = 16, PLACES_MAX = 8192 };
static const uint32_t link_local = 0xa9fe0000; /* 169.254.0.0 */

/* A later task of its slot has another address. One that has ended has its own until it is gone: who shares its
 * network asks by it. */
static bool has_address(const struct astore_task *t, uint32_t address) {
    bool gone = t->end && t->end->gone;
    for (size_t k = 0; !gone && k < t->spec->n_addresses; k++)
        if (t->spec->addresses[k]->address == address) return true;
    return false;
}

/* For each question, of which a tenant sends as many as it likes: so first where the task was last time. */
const Orlop__TaskSpec *dns_client_find(const struct map *tasks, struct map *places,
                                       uint32_t address) {
    char key[STR_IPV4_MAX];
    void *t;
    size_t at = (uintptr_t) map_get(places, str_from_ipv4(address, key));
    if (!map_next(tasks, &at, NULL, &t) || !has_address(t, address)) {
        at = 0;
        do
            if (!map_next(tasks, &at, NULL, &t)) return NULL;
        while (!has_address(t, address));
        if (map_len(places) == PLACES_MAX) map_fini(places);
        (void) !map_set(places, key, (void *) (uintptr_t) (at - 1)); /* else it is searched again */
    }
    return ((const struct astore_task *) t)->spec;
}

static bool is_in(uint32_t address, uint32_t subnet, uint32_t prefix_len) {
    return value_subnets_overlap(address, 32, subnet, prefix_len);
}

static bool is_on(const Orlop__TaskSpec *task, uint32_t network) {
    for (size_t i = 0; i < task->n_addresses; i++)
        if (task->addresses[i]->network == network) return true;
    return false;
}

static bool reaches(const Orlop__TaskSpec *task, const struct map *networks, const struct pools *p,
                    uint32_t server) {
    void *value;
    for (size_t i = 0; map_next(networks, &i, NULL, &value);) {
        const Orlop__ViewNetwork *n = ((const struct astore_object *) value)->message;
        if (is_in(server, n->subnet, n->prefix_len)) return is_on(task, n->id);
    }
    return !is_in(server, p->networks, p->networks_len) && !is_in(server, p->vips, p->vips_len) &&
           !is_in(server, link_local, LINK_LOCAL_LEN);
}

/* Also of ::ffff:a.b.c.d. False: SERVER has none. */
static bool ipv4_of(const char *server, uint32_t *ret) {
    struct in6_addr a;
    if (str_to_ipv4(server, ret) == 0) return true;
    if (inet_pton(AF_INET6, server, &a) != 1 || !IN6_IS_ADDR_V4MAPPED(&a)) return false;
    *ret = ntohl(a.s6_addr32[3]);
    return true;
}

/* Itself, or on the internet: what is nearer only the host reaches, as tasks have no IPv6. */
static bool reaches_by_ipv6(const char *server) {
    struct in6_addr a;
    return inet_pton(AF_INET6, server, &a) == 1 &&
           (IN6_IS_ADDR_LOOPBACK(&a) || a.s6_addr[0] >> 5 == 1 /* 2000::/3 */);
}

size_t dns_client_servers(const Orlop__TaskSpec *task, const struct map *networks,
                          const struct pools *pools, char *ret[static CHECK_NAMESERVERS_MAX]) {
    const Orlop__Service *s = task->spec;
    uint32_t address;
    size_t n = 0;
    for (size_t i = 0; i < s->n_dns && n < CHECK_NAMESERVERS_MAX; i++)
        if (!tenant_of(task->app).set ||
            (ipv4_of(s->dns[i], &address) ? reaches(task, networks, pools, address)
                                          : reaches_by_ipv6(s->dns[i])))
            ret[n++] = s->dns[i];
    return n;
}
