// SPDX-License-Identifier: Apache-2.0
/* Builds the state for other nodes and their address blocks. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "compare.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/value.h"
#include "state_int.h"

/* --- peers --- */

/* Nodes at different sites can have the same private address. Inside WireGuard, each of them uses this instead. */
static struct host_ip tunnel_address(uint32_t number) {
    return (struct host_ip){.v4 = NET__HOPS + number};
}

/* Returns NULL if IP is usable. A VXLAN device uses either IPv4 or IPv6, not both. */
static const char *address_problem(const struct host_ip *own, const struct host_ip *ip,
                                   bool shared) {
    bool v6 = host_is_v6(ip);
    if (!shared && memcmp(own, ip, sizeof *own) == 0) return "this node's";
    if (v6 ? ip->v6[0] == 0xff : !ip->v4 || ip->v4 >> 24 == 127 || ip->v4 >> 28 >= 14)
        return "invalid";
    if (v6 == host_is_v6(own)) return NULL;
    return v6 ? "IPv6, but this node's is IPv4: all nodes must use the same family"
              : "IPv4, but this node's is IPv6: all nodes must use the same family";
}

/* A peer with an unusable address is skipped and reported, so that the others still work. */
static bool validate_peer(struct net__state *s, const struct path_end *own,
                          const Orlop__ViewPeer *p) {
    char text[HOST_IP_MAX];
    const struct path_end peer = path_end_of_peer(p);
    const struct host_ip ip = peer.address;
    const char *wrong = address_problem(&own->address, &ip, peer.nat.shares_address);
    if ((own->nat.shares_address || peer.nat.shares_address) && !(own->wireguard && peer.wireguard))
        wrong = "usable only with WireGuard, because two nodes have the same private address";
    if (!wrong && p->number && p->number <= NET__NUMBER_MAX && p->number != s->own.number)
        return true;
    snprintf(s->unreachable, sizeof s->unreachable,
             "containers on %.60s are unreachable: its address %s is %s", p->node,
             host_from_ip(&ip, text), wrong ? wrong : "invalid");
    return false;
}

static int by_number(const void *a, const void *b) {
    const struct net__peer *x = a, *y = b;
    return (x->number > y->number) - (x->number < y->number);
}

const struct net__peer *net__state_peer(const struct net__state *s, uint32_t number) {
    const struct net__peer key = {.number = number};
    return s->n_peers ? bsearch(&key, s->peers, s->n_peers, sizeof key, by_number) : NULL;
}

static struct net__peer peer_from_view(const struct path_end *own, const Orlop__ViewPeer *p) {
    const struct path_end end = path_end_of_peer(p);
    struct net__peer peer = {.number = p->number, .address = end.address, .host_v4 = p->address};
    if (end.nat.shares_address) peer.address = tunnel_address(p->number);
    peer.hop = net__hop(peer.number, &peer.address);
    if (!own->wireguard || p->wireguard_key.len != NET_KEY_BYTES) return peer;
    memcpy(peer.key, p->wireguard_key.data, NET_KEY_BYTES);
    peer.public_v4 = end.nat.address;
    peer.public_port = end.nat.port;
    peer.prefers_public = node_path_prefers_public(own, &end);
    peer.across_nat = own->nat.address || end.nat.address;
    return peer;
}

/* --- peer addresses --- */

static int by_address_proven_first(const void *a, const void *b) {
    const struct net__machine *x = a, *y = b;
    int r = compare_u32(a, b);
    return r ? r : compare_u32(&x->unproven, &y->unproven);
}

static struct net__machine make_peer_address_entry(const Orlop__ViewPeer *p, uint32_t address) {
    struct net__machine m = {.address = address};
    for (size_t i = 0; i < p->n_unproven && !m.unproven; i++)
        m.unproven = p->unproven[i] == address;
    return m;
}

/* Several nodes may report the same address, such as a container bridge's. A proven claim wins. */
static int add_peer_host_addresses(struct net__state *s, const struct net_config *cfg,
                                   const struct net_view *view) {
    size_t n = 0;
    for (size_t i = 0; i < view->n_peers; i++) n += 1 + view->peers[i]->n_addresses;
    struct net__machine *v = s->machines = mem_array(n + 1, sizeof *v);
    if (!v) return -ENOMEM;
    n = 0;
    for (size_t i = 0; i < view->n_peers; i++) {
        const Orlop__ViewPeer *p = view->peers[i];
        v[n++] = make_peer_address_entry(p, p->address);
        for (size_t k = 0; k < p->n_addresses; k++)
            v[n++] = make_peer_address_entry(p, p->addresses[k]);
    }
    if (n > 1) qsort(v, n, sizeof *v, by_address_proven_first);
    for (size_t i = 0; i < n; i++) {
        bool again = s->n_machines && v[s->n_machines - 1].address == v[i].address;
        bool vip = value_subnets_overlap(v[i].address, 32, cfg->vip_pool, cfg->vip_pool_prefix);
        if (v[i].address && !again && !vip) v[s->n_machines++] = v[i];
    }
    return 0;
}

/* The usable peers, sorted by name. */
struct peers {
    const Orlop__ViewPeer **v;
    size_t n;
};

static int by_name(const void *a, const void *b) {
    const Orlop__ViewPeer *const *x = a, *const *y = b;
    return strcmp((*x)->node, (*y)->node);
}

static int compare_addresses(const struct net__peer *x, const struct net__peer *y) {
    bool v6 = host_is_v6(&x->address); /* all peers use one family */
    if (v6) return memcmp(x->address.v6, y->address.v6, sizeof x->address.v6);
    return (x->address.v4 > y->address.v4) - (x->address.v4 < y->address.v4);
}

static int by_address_and_number(const void *a, const void *b) {
    int r = compare_addresses(a, b);
    return r ? r : by_number(a, b);
}

/* Nodes report their own addresses. If two report the same one, the older node keeps it. */
static void drop_peers_with_same_address(struct net__state *s, const struct peers *peers) {
    size_t n = 0;
    if (s->n_peers < 2) return;
    qsort(s->peers, s->n_peers, sizeof *s->peers, by_address_and_number);
    for (size_t i = 0; i < s->n_peers; i++) {
        const struct net__peer *p = &s->peers[i];
        char ip[HOST_IP_MAX];
        if (n == 0 || compare_addresses(&s->peers[n - 1], p) != 0) {
            s->peers[n++] = *p;
            continue;
        }
        for (size_t k = 0; k < peers->n; k++)
            if (peers->v[k]->number == p->number)
                snprintf(s->unreachable, sizeof s->unreachable,
                         "containers on %.60s are unreachable: another node has its address %s",
                         peers->v[k]->node, host_from_ip(&p->address, ip));
    }
    s->n_peers = n;
    qsort(s->peers, s->n_peers, sizeof *s->peers, by_number);
}

static int add_peers(struct net__state *s, const struct net_config *cfg,
                     const struct net_view *view, struct peers *ret, struct err *err) {
    const struct path_end own = {"", view->own.address, view->nat, cfg->wireguard != NULL};
    s->peers = mem_array(view->n_peers + 1, sizeof *s->peers);
    ret->v = mem_array(view->n_peers + 1, sizeof *ret->v);
    if (!s->peers || !ret->v) return err_set(err, -ENOMEM, "peers");
    for (size_t i = 0; i < view->n_peers; i++) {
        const Orlop__ViewPeer *p = view->peers[i];
        if (p->down || !validate_peer(s, &own, p)) continue;
        if (s->n_peers == NET__PEERS_MAX) {
            snprintf(s->unreachable, sizeof s->unreachable,
                     "containers on %.60s are unreachable: there are more than %d other nodes",
                     p->node, NET__PEERS_MAX);
            break;
        }
        s->peers[s->n_peers++] = peer_from_view(&own, p);
        ret->v[ret->n++] = p;
    }
    if (s->n_peers > 1) qsort(s->peers, s->n_peers, sizeof *s->peers, by_number);
    if (ret->n > 1) qsort(ret->v, ret->n, sizeof *ret->v, by_name);
    size_t n = 0;
    for (size_t i = 0; i < s->n_peers; i++) {
        if (n == 0 || s->peers[n - 1].number != s->peers[i].number)
            s->peers[n++] = s->peers[i];
        else
            snprintf(s->unreachable, sizeof s->unreachable,
                     "some containers are unreachable: two nodes have the number %u",
                     s->peers[i].number);
    }
    s->n_peers = n;
    drop_peers_with_same_address(s, ret);
    return 0;
}

/* --- remote address blocks --- */

/* Returns NULL if the node is down or unusable. */
static const struct net__peer *peer_named(const struct net__state *s, const struct peers *peers,
                                          const char *node) {
    Orlop__ViewPeer key = {.node = node};
    const Orlop__ViewPeer *probe = &key, *const * found;
    found = peers->n ? bsearch(&probe, peers->v, peers->n, sizeof *peers->v, by_name) : NULL;
    return found ? net__state_peer(s, (*found)->number) : NULL;
}

enum { WIDEST_PART = 16 };

static void add_network_remote_blocks(struct net__state *s, const Orlop__ViewNetwork *v,
                                      const struct peers *peers) {
    for (size_t i = 0; i < v->n_routes; i++) {
        const Orlop__ViewRoute *w = v->routes[i];
        if (w->prefix_len > 32 || w->prefix_len < v->prefix_len || w->prefix_len < WIDEST_PART ||
            !value_subnets_overlap(w->address, w->prefix_len, v->subnet, v->prefix_len)) {
            snprintf(s->unreachable, sizeof s->unreachable,
                     "network %.90s: containers on %.60s are unreachable: their address block is "
                     "outside the subnet",
                     v->name, w->node);
            continue;
        }
        const struct net__peer *peer = peer_named(s, peers, w->node);
        if (!peer) continue;
        if (s->n_remotes == NET__REMOTES_MAX) {
            snprintf(s->unreachable, sizeof s->unreachable,
                     "network %.100s: some containers are unreachable: other nodes have more than "
                     "%d address blocks",
                     v->name, NET__REMOTES_MAX);
            return;
        }
        s->remotes[s->n_remotes++] = (struct net__remote){.subnet = w->address,
                                                          .prefix_len = w->prefix_len,
                                                          .peer = peer->hop,
                                                          .network = v->id,
                                                          .sealed = net__is_encrypted(peer),
                                                          .number = peer->number};
    }
}

static int by_subnet(const void *a, const void *b) {
    const struct net__remote *x = a, *y = b;
    int r = (x->subnet > y->subnet) - (x->subnet < y->subnet);
    return r ? r : (x->prefix_len > y->prefix_len) - (x->prefix_len < y->prefix_len);
}

/* Each address block has one owner. */
static void drop_duplicate_blocks(struct net__state *s) {
    size_t n = 0;
    if (s->n_remotes > 1) qsort(s->remotes, s->n_remotes, sizeof *s->remotes, by_subnet);
    for (size_t i = 0; i < s->n_remotes; i++)
        if (n == 0 || by_subnet(&s->remotes[n - 1], &s->remotes[i]))
            s->remotes[n++] = s->remotes[i];
    s->n_remotes = n;
}

static uint32_t last_address_of_range(const struct net__remote *r) {
    return r->subnet | (uint32_t) (UINT64_C(0xffffffff) >> r->prefix_len);
}

/* Whether ADDRESS is in any remote range from index FIRST on. */
static bool is_in_later_remote_range(const struct net__state *s, size_t first, uint32_t address) {
    for (size_t i = first; i < s->n_remotes && s->remotes[i].subnet <= address; i++)
        if (last_address_of_range(&s->remotes[i]) >= address) return true;
    return false;
}

/* Splits remote range I into fixed-size blocks, or into single addresses where a block contains
 * another range. Returns their number, and stores them unless RET is NULL. */
static size_t split_range_into_blocks(const struct net__state *s, size_t i,
                                      struct net__place *ret) {
    enum { SIZE = 1 << (32 - NET__BLOCK) };
    const struct net__remote *r = &s->remotes[i];
    uint64_t last = last_address_of_range(r);
    size_t n = 0, inner = i + 1; /* nested ranges sort after it */
    for (uint64_t a = r->subnet; a <= last; a += SIZE) {
        while (inner < s->n_remotes && last_address_of_range(&s->remotes[inner]) < a) inner++;
        struct net__place p = {(uint32_t) a, NET__BLOCK, r->number};
        if (r->prefix_len <= NET__BLOCK &&
            (inner == s->n_remotes || s->remotes[inner].subnet >= a + SIZE)) {
            if (ret) ret[n] = p;
            n++;
            continue;
        }
        p.prefix_len = 32;
        for (uint64_t x = a; x <= last && x < a + SIZE; x++) {
            p.subnet = (uint32_t) x;
            if (is_in_later_remote_range(s, inner, p.subnet)) continue;
            if (ret) ret[n] = p;
            n++;
        }
    }
    return n;
}

static int by_block_address(const void *a, const void *b) {
    const struct net__place *x = a, *y = b;
    return (x->subnet > y->subnet) - (x->subnet < y->subnet);
}

static int add_fixed_size_blocks(struct net__state *s) {
    size_t n = 0;
    for (size_t i = 0; i < s->n_remotes; i++) n += split_range_into_blocks(s, i, NULL);
    s->places = mem_array(n + 1, sizeof *s->places);
    if (!s->places) return -ENOMEM;
    for (size_t i = 0; i < s->n_remotes; i++)
        s->n_places += split_range_into_blocks(s, i, &s->places[s->n_places]);
    if (n > 1) qsort(s->places, n, sizeof *s->places, by_block_address);
    return 0;
}

static int add_remote_address_blocks(struct net__state *s, const struct net_view *view,
                                     const struct peers *peers, struct err *err) {
    size_t n = 0;
    for (size_t i = 0; i < view->n_networks; i++) n += view->networks[i]->n_routes;
    if (n > NET__REMOTES_MAX) n = NET__REMOTES_MAX;
    s->remotes = mem_array(n + 1, sizeof *s->remotes);
    if (!s->remotes) return err_set(err, -ENOMEM, "remote address blocks");
    for (size_t i = 0; i < view->n_networks; i++)
        add_network_remote_blocks(s, view->networks[i], peers);
    drop_duplicate_blocks(s);
    net__state_drop_refused_remotes(s);
    return add_fixed_size_blocks(s) < 0 ? err_set(err, -ENOMEM, "remote address blocks") : 0;
}

int net__state_add_peers(struct net__state *s, const struct net_config *cfg,
                         const struct net_view *view, struct err *err) {
    struct peers peers = {0};
    if (!host_is_known(&view->own.address) || view->own.number > NET__NUMBER_MAX) {
        snprintf(s->unreachable, sizeof s->unreachable,
                 "containers on other nodes are unreachable: this node's address is unknown");
        return 0;
    }
    s->own = view->own;
    s->host = view->own.address;
    if (view->nat.shares_address) s->own.address = tunnel_address(s->own.number);
    int r = add_peers(s, cfg, view, &peers, err);
    if (r == 0) r = add_remote_address_blocks(s, view, &peers, err);
    if (r == 0 && add_peer_host_addresses(s, cfg, view) < 0) r = err_set(err, -ENOMEM, "machines");
    if (r == 0 && s->dual_stack && net__state_add_ipv6_peers(s, view) < 0)
        r = err_set(err, -ENOMEM, "machines");
    mem_free(peers.v);
    return r;
}

void net__state_drop_refused_remotes(struct net__state *s) {
    size_t n = 0;
    for (size_t i = 0; i < s->n_remotes; i++) {
        const struct net__network *w = net__state_network(s, s->remotes[i].network);
        if (w && !w->refused) s->remotes[n++] = s->remotes[i];
    }
    s->n_remotes = n;
}

/* --- mode: host --- */

static void keep_local_backends(struct net__forward *f, const uint32_t *here, size_t n_here) {
    uint32_t n = 0;
    for (uint32_t i = 0; i < f->n_live; i++) {
        uint32_t address = (uint32_t) (f->slots[i] >> 16);
        if (bsearch(&address, here, n_here, sizeof address, compare_u32))
            f->slots[n++] = f->slots[i];
    }
    f->n_live = f->n_loaded = n;
}

int net__state_limit_host_mode_ports(struct net__state *s, const struct net_local *local,
                                     size_t n_local, struct err *err) {
    auto_free uint32_t *here = mem_array(n_local + 1, sizeof *here);
    size_t n = 0;
    if (!here) return err_set(err, -ENOMEM, "task addresses");
    for (size_t i = 0; i < n_local; i++) here[i] = local[i].address;
    qsort(here, n_local, sizeof *here, compare_u32);
    for (size_t i = 0; i < s->n_forwards; i++) {
        struct net__forward *f = &s->forwards[i];
        if (f->here) keep_local_backends(f, here, n_local);
        if (f->n_live) {
            s->forwards[n++] = *f;
        } else {
            mem_free(f->slots);
        }
    }
    s->n_forwards = n;
    return 0;
}
