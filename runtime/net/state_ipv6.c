// SPDX-License-Identifier: Apache-2.0
/* The parts of the state that only a node with dual-stack networks has. */
#include <errno.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/model/value.h"
#include "state_int.h"

int net__state_add_ipv6(struct net__state *s, const struct net_view *view) {
    auto_free Orlop__ViewNetwork **accepted = mem_array(view->n_networks + 1, sizeof *accepted);
    size_t n = 0;
    if (!accepted) return -ENOMEM;
    for (size_t i = 0; i < view->n_networks; i++) {
        const struct net__network *w = net__state_network(s, view->networks[i]->id);
        if (view->networks[i]->ipv6 && w && !w->refused) accepted[n++] = view->networks[i];
    }
    if (ipv6_map_new(accepted, n, &s->owned_ipv6) < 0) return -ENOMEM;
    s->ipv6 = s->owned_ipv6;
    s->dual_stack = true;
    for (size_t i = 0; i < n; i++)
        if (!ipv6_map_network(s->ipv6, accepted[i]->subnet))
            s->networks[net__state_network(s, accepted[i]->id) - s->networks].refused =
                NET__NO_SUBNET;
    return 0;
}

static int add_peer_ipv6_addresses(struct net__state *s, const struct net_view *view) {
    size_t n = 0;
    for (size_t i = 0; i < view->n_peers; i++) n += 1 + view->peers[i]->n_addresses6;
    struct cidr *v = s->machines6 = mem_array(n + 1, sizeof *v);
    if (!v) return -ENOMEM;
    n = 0;
    for (size_t i = 0; i < view->n_peers; i++) {
        const Orlop__ViewPeer *p = view->peers[i];
        if (p->address6.len == sizeof v->bytes) v[n++] = cidr_of_ipv6(p->address6.data);
        for (size_t k = 0; k < p->n_addresses6; k++)
            if (ipv6_parse(p->addresses6[k], &v[n])) n++;
    }
    qsort(v, n, sizeof *v, cidr_compare);
    for (size_t i = 0; i < n; i++) {
        bool repeated = s->n_machines6 && cidr_compare(&v[s->n_machines6 - 1], &v[i]) == 0;
        /* Nodes report their own addresses, and must not be able to claim a task's. */
        if (!repeated && !ipv6_overlaps_pool(&v[i]) && !ipv6_map_network6(s->ipv6, &v[i]))
            v[s->n_machines6++] = v[i];
    }
    return 0;
}

static int compare_address_to_block(const void *key, const void *item) {
    const uint32_t *address = key;
    const struct net__place *p = item;
    if (value_subnets_overlap(*address, 32, p->subnet, p->prefix_len)) return 0;
    return *address < p->subnet ? -1 : 1;
}

int net__state_add_ipv6_peers(struct net__state *s, const struct net_view *view) {
    size_t n = s->ipv6 ? s->ipv6->n_statics : 0;
    s->statics = mem_array(n + 1, sizeof *s->statics);
    if (!s->statics) return -ENOMEM;
    for (size_t i = 0; i < n; i++) {
        uint32_t address = s->ipv6->statics[i].ipv4;
        const struct net__place *p =
            bsearch(&address, s->places, s->n_places, sizeof *p, compare_address_to_block);
        if (p) s->statics[s->n_statics++] = (struct net__static){address, p->number};
    }
    return add_peer_ipv6_addresses(s, view);
}

/* True if a dual-stack network that only A has uses the IPv4 addresses of a network in B. */
static bool reuses_ipv4_subnet(const struct net__state *a, const struct net__state *b) {
    for (size_t i = 0; a->ipv6 && i < a->ipv6->n_networks; i++) {
        const struct ipv6_map_network *n = &a->ipv6->networks[i],
                                      *same = ipv6_map_network(b->ipv6, n->gateway);
        if (same && same->id == n->id && memcmp(&same->v6, &n->v6, sizeof n->v6) == 0) continue;
        for (size_t k = 0; k < b->n_networks; k++)
            if (value_subnets_overlap(n->subnet, n->prefix_len, b->networks[k].subnet,
                                      b->networks[k].prefix_len))
                return true;
    }
    return false;
}

bool net__state_ipv6_remapped(const struct net__state *a, const struct net__state *b) {
    return !ipv6_map_same_statics(a->ipv6, b->ipv6) || reuses_ipv4_subnet(a, b) ||
           reuses_ipv4_subnet(b, a);
}
