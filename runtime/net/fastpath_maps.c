// SPDX-License-Identifier: Apache-2.0
#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#include <bpf/bpf.h>

#include "fastpath_maps.h"

/* --- networks --- */

static void set_or_delete_network(struct fastpath *f, const struct net__network *n, bool present) {
    struct fastpath_subnet key = {n->prefix_len, htonl(n->subnet)};
    if (present && !n->isolated) /* only nftables enforces the isolation */
        (void) bpf_map_update_elem(f->networks, &key, &n->id, BPF_ANY);
    else
        (void) bpf_map_delete_elem(f->networks, &key);
}

static bool has_network(const struct net__state *s, const struct net__network *n) {
    const struct net__network *found = net__state_network(s, n->id);
    return found && memcmp(found, n, sizeof *n) == 0;
}

static void sync_networks(struct fastpath *f, const struct net__state *old,
                          const struct net__state *want) {
    for (size_t i = 0; i < old->n_networks; i++)
        if (!has_network(want, &old->networks[i]))
            set_or_delete_network(f, &old->networks[i], false);
    for (size_t i = 0; i < want->n_networks; i++)
        if (!want->networks[i].refused && !has_network(old, &want->networks[i]))
            set_or_delete_network(f, &want->networks[i], true);
}

/* --- IPv6 --- */

/* True if the IPv4 address and its automatic IPv6 address do not belong to the same task. */
static bool has_non_automatic_ipv6(const struct ipv6_map *m, uint32_t ipv4) {
    const struct ipv6_map_network *n = ipv6_map_network(m, ipv4);
    struct cidr actual;
    if (!n || !ipv6_map_to_ipv6(m, ipv4, &actual)) return false;
    const struct cidr automatic = ipv6_derive_from_ipv4(&n->v6, ipv4);
    return cidr_compare(&actual, &automatic) != 0 || ipv6_map_to_ipv4(m, &automatic) != ipv4;
}

static void update_static_ipv6_entry(struct fastpath *f, const struct ipv6_map *want,
                                     uint32_t ipv4) {
    __be32 key = htonl(ipv4);
    if (has_non_automatic_ipv6(want, ipv4))
        (void) bpf_map_update_elem(f->statics, &key, &key, BPF_ANY);
    else
        (void) bpf_map_delete_elem(f->statics, &key);
}

static void update_prefixes(struct fastpath *f, const struct ipv6_map *want,
                            const struct ipv6_map_network *of) {
    const struct ipv6_map_network *n = ipv6_map_network(want, of->gateway);
    if (!n || n->id != of->id || n->v6.range.prefix_len > IPV6_EMBEDDING_LEN) {
        (void) bpf_map_delete_elem(f->prefixes, &of->id);
        return;
    }
    const struct cidr vips = ipv6_vip_range(n->id);
    struct fastpath_prefixes p;
    memcpy(p.tasks, n->v6.range.bytes, sizeof p.tasks);
    memcpy(p.vips, vips.bytes, sizeof p.vips);
    (void) bpf_map_update_elem(f->prefixes, &n->id, &p, BPF_ANY);
}

/* Makes the entries for everything in KEYS match WANT. */
static void update_ipv6(struct fastpath *f, const struct ipv6_map *keys,
                        const struct ipv6_map *want) {
    for (size_t i = 0; keys && i < keys->n_statics; i++) {
        update_static_ipv6_entry(f, want, keys->statics[i].ipv4);
        update_static_ipv6_entry(f, want, ipv6_low_bits(&keys->statics[i].address));
    }
    for (size_t i = 0; keys && i < keys->n_networks; i++) {
        update_static_ipv6_entry(f, want, ipv6_low_bits(&keys->networks[i].v6.gateway));
        update_prefixes(f, want, &keys->networks[i]);
    }
}

/* --- peer nodes --- */

/* Whether the BPF program encapsulates frames for P itself: only for unencrypted IPv4. */
static bool is_unencrypted_ipv4_peer(const struct net__peer *p) {
    return !net__is_encrypted(p) && !host_is_v6(&p->address);
}

static int by_number(const void *a, const void *b) {
    const struct net__peer *x = a, *y = b;
    return (x->number > y->number) - (x->number < y->number);
}

static bool has_unencrypted_ipv4_peer(const struct net__state *s, const struct net__peer *p) {
    const struct net__peer *found =
        s->n_peers ? bsearch(p, s->peers, s->n_peers, sizeof *p, by_number) : NULL;
    return found && found->hop == p->hop && is_unencrypted_ipv4_peer(found);
}

static void sync_peers(struct fastpath *f, const struct net__state *old,
                       const struct net__state *want) {
    __be32 own = htonl(want->own.address.v4);
    bool moved = memcmp(&old->own, &want->own, sizeof old->own) != 0;
    for (size_t i = 0; i < old->n_peers; i++) {
        __be32 hop = htonl(old->peers[i].hop);
        if (is_unencrypted_ipv4_peer(&old->peers[i]) &&
            (moved || !has_unencrypted_ipv4_peer(want, &old->peers[i])))
            (void) bpf_map_delete_elem(f->machines, &hop);
    }
    for (size_t i = 0; i < want->n_peers; i++) {
        __be32 hop = htonl(want->peers[i].hop);
        if (is_unencrypted_ipv4_peer(&want->peers[i]) &&
            (moved || !has_unencrypted_ipv4_peer(old, &want->peers[i])))
            (void) bpf_map_update_elem(f->machines, &hop, &own, BPF_ANY);
    }
}

/* --- services --- */

/* IPv6 connections use the same entries. */
static bool is_ipv4_vip(const struct net__forward *v) {
    return v->key.kind == NET__VIP && !v->key.address6.v6;
}

static uint32_t live_backend_count(const struct net__forward *v) {
    return v ? v->n_live : 0;
}

/* The two maps are not updated atomically. A packet that misses in either one goes through
 * nftables, as does a VIP that does not fit. */
static void update_vip_backends(struct fastpath *f, uint32_t address,
                                const struct net__forward *old, const struct net__forward *new) {
    uint32_t had = live_backend_count(old), n = live_backend_count(new);
    __be32 vip = htonl(address);
    int r = 0;
    if (n < had || n == 0) (void) bpf_map_delete_elem(f->vips, &vip);
    for (uint32_t i = 0; r == 0 && i < n; i++) {
        __be32 task = htonl((uint32_t) (new->slots[i] >> 16));
        if (i >= had || old->slots[i] != new->slots[i])
            r = bpf_map_update_elem(f->slots, &(struct fastpath_slot){vip, i}, &task, BPF_ANY);
    }
    if (r == 0 && n) r = bpf_map_update_elem(f->vips, &vip, &n, BPF_ANY);
    if (r < 0) (void) bpf_map_delete_elem(f->vips, &vip);
    for (uint32_t i = n; i < had; i++)
        (void) bpf_map_delete_elem(f->slots, &(struct fastpath_slot){vip, i});
}

void fastpath_sync_vip_maps(struct fastpath *f, const struct net__state *old,
                            const struct net__state *want) {
    if (!f->told) return;
    for (size_t i = 0; i < old->n_forwards; i++) {
        const struct net__forward *was = &old->forwards[i];
        if (is_ipv4_vip(was) && !net__state_find(want, &was->key))
            update_vip_backends(f, was->key.address, was, NULL);
    }
    for (size_t i = 0; i < want->n_forwards; i++) {
        const struct net__forward *is = &want->forwards[i], *was = net__state_find(old, &is->key);
        if (!is_ipv4_vip(is)) continue;
        if (live_backend_count(was) != is->n_live ||
            (is->n_live && memcmp(was->slots, is->slots, is->n_live * sizeof *is->slots) != 0))
            update_vip_backends(f, is->key.address, was, is);
    }
}

void fastpath__sync_maps(struct fastpath *f, const struct net__state *old,
                         const struct net__state *want) {
    update_ipv6(f, old->ipv6, want->ipv6);
    update_ipv6(f, want->ipv6, want->ipv6);
    fastpath_sync_vip_maps(f, old, want);
    sync_networks(f, old, want);
    sync_peers(f, old, want);
}
