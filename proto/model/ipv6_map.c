// SPDX-License-Identifier: Apache-2.0
#include "proto/model/ipv6_map.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/model/value.h"

static int order(uint32_t a, uint32_t b) {
    return (a > b) - (a < b);
}

static int by_subnet(const void *a, const void *b) {
    const struct ipv6_map_network *x = a, *y = b;
    return order(x->subnet, y->subnet);
}

static int by_subnet6(const void *a, const void *b) {
    const struct ipv6_map_network *x = a, *y = b;
    int r = cidr_compare(&x->v6.subnet, &y->v6.subnet);
    return r ? r : order(x->id, y->id);
}

static int by_ipv4(const void *a, const void *b) {
    const struct ipv6_static *x = a, *y = b;
    return order(x->ipv4, y->ipv4);
}

static int by_address(const void *a, const void *b) {
    const struct ipv6_static *x = a, *y = b;
    return cidr_compare(&x->address, &y->address);
}

static int compare_ipv4_to_subnet(const void *key, const void *item) {
    const uint32_t *address = key;
    const struct ipv6_map_network *n = item;
    return value_subnets_overlap(*address, 32, n->subnet, n->prefix_len)
               ? 0
               : order(*address, n->subnet);
}

static int compare_ipv6_to_subnet(const void *address, const void *item) {
    const struct ipv6_map_network *n = item;
    return cidr_contains(&n->v6.subnet, address) ? 0 : cidr_compare(address, &n->v6.subnet);
}

/* --- building --- */

static void add_networks(struct ipv6_map *m, Orlop__ViewNetwork *const *networks, size_t n) {
    struct ipv6_map_network *list = m->by_ipv6;
    size_t valid = 0;
    for (size_t i = 0; i < n; i++) {
        const Orlop__ViewNetwork *v = networks[i];
        struct ipv6_map_network e = {
            .id = v->id, .subnet = v->subnet, .prefix_len = v->prefix_len, .gateway = v->gateway};
        if (ipv6_network_parse(v->ipv6, &e.v6) && e.prefix_len <= 32 &&
            e.v6.range.prefix_len <= IPV6_EMBEDDING_LEN + e.prefix_len)
            list[valid++] = e;
    }
    qsort(list, valid, sizeof *list, by_subnet6);
    for (size_t i = 0; i < valid; i++)
        if (i == 0 || !cidr_contains(&list[m->n_networks - 1].v6.subnet, &list[i].v6.subnet))
            list[m->n_networks++] = list[i];
    memcpy(m->networks, list, m->n_networks * sizeof *list);
    qsort(m->networks, m->n_networks, sizeof *list, by_subnet);
}

static void add_static_addresses(struct ipv6_map *m, const Orlop__ViewNetwork *v) {
    for (size_t i = 0; i < v->n_static_ipv6; i++) {
        struct ipv6_static s = {.ipv4 = v->static_ipv6[i]->address};
        const struct ipv6_map_network *n = ipv6_map_network(m, s.ipv4);
        if (n && n->id == v->id && ipv6_parse(v->static_ipv6[i]->address6, &s.address) &&
            cidr_contains(&n->v6.subnet, &s.address))
            m->statics[m->n_statics++] = s;
    }
}

int ipv6_map_new(Orlop__ViewNetwork *const *networks, size_t n, struct ipv6_map **ret) {
    size_t n_networks = 0, n_statics = 0;
    for (size_t i = 0; i < n; i++) {
        n_networks += networks[i]->ipv6 != NULL;
        n_statics += networks[i]->n_static_ipv6;
    }
    *ret = NULL;
    if (!n_networks) return 0;
    struct ipv6_map *m = mem_zalloc(sizeof *m);
    if (!m) return -ENOMEM;
    m->networks = mem_array(2 * n_networks, sizeof *m->networks);
    m->statics = mem_array(2 * n_statics + 1, sizeof *m->statics);
    if (!m->networks || !m->statics) {
        ipv6_map_free(m);
        return -ENOMEM;
    }
    m->by_ipv6 = m->networks + n_networks;
    m->statics_by_ipv6 = m->statics + n_statics;
    add_networks(m, networks, n);
    for (size_t i = 0; i < n; i++) add_static_addresses(m, networks[i]);
    memcpy(m->statics_by_ipv6, m->statics, m->n_statics * sizeof *m->statics);
    qsort(m->statics, m->n_statics, sizeof *m->statics, by_ipv4);
    qsort(m->statics_by_ipv6, m->n_statics, sizeof *m->statics, by_address);
    *ret = m;
    return 0;
}

void ipv6_map_free(struct ipv6_map *m) {
    if (!m) return;
    mem_free(m->networks);
    mem_free(m->statics);
    mem_free(m);
}

/* --- lookups --- */

const struct ipv6_map_network *ipv6_map_network(const struct ipv6_map *m, uint32_t ipv4) {
    return m ? bsearch(&ipv4, m->networks, m->n_networks, sizeof *m->networks,
                       compare_ipv4_to_subnet)
             : NULL;
}

const struct ipv6_map_network *ipv6_map_network6(const struct ipv6_map *m,
                                                 const struct cidr *address) {
    return m ? bsearch(address, m->by_ipv6, m->n_networks, sizeof *m->by_ipv6,
                       compare_ipv6_to_subnet)
             : NULL;
}

static const struct ipv6_static *find_static(const struct ipv6_map *m, const struct cidr *address) {
    const struct ipv6_static key = {.address = *address};
    return bsearch(&key, m->statics_by_ipv6, m->n_statics, sizeof key, by_address);
}

bool ipv6_map_to_ipv6(const struct ipv6_map *m, uint32_t ipv4, struct cidr *ret) {
    const struct ipv6_map_network *n = ipv6_map_network(m, ipv4);
    if (!n) return false;
    const struct ipv6_static key = {.ipv4 = ipv4};
    const struct ipv6_static *s = bsearch(&key, m->statics, m->n_statics, sizeof key, by_ipv4);
    *ret = s                    ? s->address
           : ipv4 == n->gateway ? n->v6.gateway
                                : ipv6_derive_from_ipv4(&n->v6, ipv4);
    return true;
}

bool ipv6_map_subnet_to_ipv6(const struct ipv6_map *m, uint32_t subnet, uint32_t prefix_len,
                             struct cidr *ret) {
    const struct ipv6_map_network *n = ipv6_map_network(m, subnet);
    if (!n) return false;
    *ret = ipv6_derive_from_ipv4(&n->v6, subnet);
    ret->prefix_len = (uint8_t) (IPV6_EMBEDDING_LEN + prefix_len);
    /* A single address that another task has as its static one is routed to that task. */
    return !find_static(m, ret);
}

uint32_t ipv6_map_to_ipv4(const struct ipv6_map *m, const struct cidr *address) {
    const struct ipv6_map_network *n = ipv6_map_network6(m, address);
    if (!n) {
        const struct cidr vips =
            ipv6_vip_range((uint32_t) address->bytes[10] << 8 | address->bytes[11]);
        return cidr_contains(&vips, address) ? ipv6_low_bits(address) : 0;
    }
    const struct ipv6_static *s = find_static(m, address);
    if (s) return s->ipv4;
    if (cidr_compare(address, &n->v6.gateway) == 0) return n->gateway;
    return ipv6_recover_ipv4(&n->v6, n->subnet, n->prefix_len, address);
}

bool ipv6_map_same_statics(const struct ipv6_map *a, const struct ipv6_map *b) {
    if (!a || !b) return !(a && a->n_statics) && !(b && b->n_statics);
    if (a->n_statics != b->n_statics) return false;
    for (size_t i = 0; i < a->n_statics; i++)
        if (by_ipv4(&a->statics[i], &b->statics[i]) || by_address(&a->statics[i], &b->statics[i]))
            return false;
    return true;
}
