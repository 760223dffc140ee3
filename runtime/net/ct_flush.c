// SPDX-License-Identifier: Apache-2.0
#include "ct_flush.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "compare.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/vec.h"
#include "proto/model/value.h"
#include "state_int.h"

/* --- UDP flows that bypassed DNAT --- */

static bool forward_has_backends(const struct net__state *s, const struct net__key *key) {
    const struct net__forward *f = net__state_find(s, key);
    return f && f->n_live > 0;
}

static bool can_bind_address(int family, const void *address, socklen_t size) {
    auto_fd int fd = socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    return fd >= 0 && bind(fd, (const struct sockaddr *) address, size) == 0;
}

/* True for the host's addresses, except loopback. */
static bool is_addressed_to_host(const struct conntrack_entry *e) {
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(e->destination)};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6};
    if (!e->destination6.v6)
        return e->destination >> 24 != 127 && can_bind_address(AF_INET, &v4, sizeof v4);
    memcpy(&v6.sin6_addr, e->destination6.bytes, sizeof v6.sin6_addr);
    return !IN6_IS_ADDR_LOOPBACK(&v6.sin6_addr) && can_bind_address(AF_INET6, &v6, sizeof v6);
}

static bool bypassed_published_port(const void *arg, const struct conntrack_entry *e) {
    if (e->protocol != IPPROTO_UDP || (e->status & IPS_DST_NAT)) return false;
    struct net__key any = {.kind = NET__PUB_ANY, .protocol = IPPROTO_UDP, .port = e->port},
                    one = any;
    one.kind = NET__PUB_ONE;
    one.address6 = e->destination6;
    if (e->destination6.v6)
        any.address6 = cidr_of_ipv6(&in6addr_any);
    else
        one.address = e->destination;
    return (forward_has_backends(arg, &any) || forward_has_backends(arg, &one)) &&
           is_addressed_to_host(e);
}

/* UDP sent to a published port without a backend gets a conntrack entry without DNAT. Later
 * datagrams from that socket match the entry, and would never reach the new backend. */
void ct_flush_udp_without_dnat(struct conntrack *c, const struct net__state *old,
                               const struct net__state *new) {
    bool any = false;
    for (size_t i = 0; i < new->n_forwards && !any; i++) {
        const struct net__key *k = &new->forwards[i].key;
        any = k->protocol == IPPROTO_UDP && forward_has_backends(new, k) &&
              !forward_has_backends(old, k);
    }
    int r = any ? conntrack_forget(c, bypassed_published_port, new, NULL) : 0;
    if (r < 0) log_debug("net.forget", "what=strays err=\"%s\"", err_text(r));
}

/* --- networks --- */

struct ipv6_change {
    const struct ipv6_map *old, *new;
};

static bool ipv6_owner_changed(const struct ipv6_change *x, const struct cidr *address) {
    uint32_t owner = ipv6_map_to_ipv4(x->old, address);
    return owner && owner != ipv6_map_to_ipv4(x->new, address);
}

static bool has_released_ipv6(const void *arg, const struct conntrack_entry *e) {
    return e->source6.v6 &&
           (ipv6_owner_changed(arg, &e->source6) || ipv6_owner_changed(arg, &e->reply_source6));
}

/* A task's own flush is rate limited, and finds its IPv6 entries only while the map has its address. */
static void flush_released_ipv6(struct conntrack *c, const struct ipv6_change *x) {
    bool any = !ipv6_map_same_statics(x->old, x->new);
    for (size_t i = 0; x->old && i < x->old->n_networks; i++)
        any |= ipv6_owner_changed(x, &x->old->networks[i].v6.gateway);
    int r = any ? conntrack_forget(c, has_released_ipv6, x, NULL) : 0;
    if (r < 0) log_debug("net.forget", "what=ipv6 err=\"%s\"", err_text(r));
}

void ct_flush_removed_networks(struct conntrack *c, const struct net_config *cfg,
                               const struct net__state *old, const struct net__state *new) {
    flush_released_ipv6(c, &(struct ipv6_change){old->ipv6, new->ipv6});
    for (size_t i = 0; i < old->n_networks; i++) {
        const struct net__network *n = &old->networks[i];
        if (n->refused || net__in_pool(cfg, n->subnet) || net__state_network(new, n->id)) continue;
        int r = conntrack_forget_subnet(c, n->subnet, n->prefix_len, NULL);
        if (r < 0) log_debug("net.forget", "network=%u err=\"%s\"", n->id, err_text(r));
    }
}

static bool is_in_accepted_network(const struct net__state *s, uint32_t address) {
    for (size_t i = 0; i < s->n_networks; i++) {
        const struct net__network *n = &s->networks[i];
        if (!n->refused && value_subnets_overlap(n->subnet, n->prefix_len, address, 32))
            return true;
    }
    return false;
}

struct all {
    const struct net_config *cfg;
    const struct net__state *state;
};

/* A network that was just removed may still have entries, so the whole address pool counts, except for the parts that
 * the host uses for other networks. */
static bool is_orlop_address(const struct all *a, uint32_t address) {
    const struct net_reached *others = &a->cfg->reached;
    if (is_in_accepted_network(a->state, address)) return true;
    if (!net__in_pool(a->cfg, address) || others->more) return false;
    for (size_t i = 0; i < others->n; i++)
        if (value_subnets_overlap(others->parts[i].subnet, others->parts[i].prefix_len, address,
                                  32))
            return false;
    return true;
}

static bool involves_orlop_address(const void *arg, const struct conntrack_entry *e) {
    return is_orlop_address(arg, e->source) || is_orlop_address(arg, e->reply_source);
}

int ct_flush_all(struct conntrack *c, const struct net_config *cfg, const struct net__state *s,
                 struct err *err) {
    int r = conntrack_forget(c, involves_orlop_address, &(struct all){cfg, s}, err);
    return r < 0 ? r : 0;
}

/* --- tasks on other nodes --- */

void ct_flush_fini(struct ct_flush *f) {
    mem_free(f->remotes);
    mem_free(f->left);
    *f = (struct ct_flush){.after_mono_ms = f->after_mono_ms};
}

static bool forward_has_backend_at(const struct net__forward *f, uint32_t address) {
    for (uint32_t i = 0; f && i < f->n_live; i++)
        if (f->slots[i] >> 16 == address) return true;
    return false;
}

static void note_removed_backend(struct ct_flush *f, uint32_t address) {
    if (f->n_left < CT_FLUSH_LEFT_MAX && array_grow(&f->left, &f->cap_left, f->n_left + 1) == 0)
        f->left[f->n_left++] = address;
}

/* Returns the node that has ADDRESS, by longest prefix match, or 0. */
static uint32_t find_peer_for_address(const struct net__remote *v, size_t n, uint64_t lengths,
                                      uint32_t address) {
    for (uint32_t len = 32; n && lengths && len > 0; len--) {
        if (!(lengths >> len & 1)) continue;
        uint32_t subnet = address & UINT32_MAX << (32 - len);
        size_t low = 0, high = n;
        while (low < high) { /* sorted by subnet, then length */
            size_t mid = (low + high) / 2;
            if (v[mid].subnet < subnet || (v[mid].subnet == subnet && v[mid].prefix_len < len)) {
                low = mid + 1;
            } else {
                high = mid;
            }
        }
        if (low < n && v[low].subnet == subnet && v[low].prefix_len == len) return v[low].peer;
    }
    return 0;
}

static uint64_t prefix_length_bitmask(const struct net__remote *v, size_t n) {
    uint64_t bits = 0;
    for (size_t i = 0; i < n; i++) bits |= UINT64_C(1) << v[i].prefix_len;
    return bits;
}

static bool has_remote(const struct net__state *s, const struct net__remote *r) {
    const struct net__remote *found =
        s->n_remotes ? bsearch(r, s->remotes, s->n_remotes, sizeof *r, net__by_pair) : NULL;
    return found && found->peer == r->peer;
}

/* False if blocks were only added where there was no route, since no flow can lead there yet. */
static bool reroutes_an_address(const struct net__state *old, const struct net__state *new) {
    uint64_t lengths = prefix_length_bitmask(old->remotes, old->n_remotes);
    for (size_t i = 0; i < old->n_remotes; i++)
        if (!has_remote(new, &old->remotes[i])) return true;
    for (size_t i = 0; i < new->n_remotes; i++) {
        const struct net__remote *r = &new->remotes[i];
        if (!has_remote(old, r) &&
            find_peer_for_address(old->remotes, old->n_remotes, lengths, r->subnet))
            return true;
    }
    return false;
}

void ct_flush_record_remote_changes(struct ct_flush *f, const struct net__state *loaded,
                                    const struct net__state *old, const struct net__state *new) {
    if (!old->own.number) return;
    if (!f->remotes && reroutes_an_address(old, new)) {
        f->remotes = mem_dup(loaded->remotes, loaded->n_remotes * sizeof *loaded->remotes);
        f->n_remotes = f->remotes ? loaded->n_remotes : 0;
    }
    for (size_t i = 0; i < old->n_forwards; i++) {
        const struct net__forward *was = &old->forwards[i], *is = net__state_find(new, &was->key);
        for (uint32_t k = 0; k < was->n_live; k++) {
            uint32_t address = (uint32_t) (was->slots[k] >> 16);
            if (!forward_has_backend_at(is, address)) note_removed_backend(f, address);
        }
    }
}

int64_t ct_flush_deadline_ms(const struct ct_flush *f) {
    return f->remotes || f->n_left ? f->after_mono_ms : -1;
}

struct far {
    const struct ct_flush *f;
    const struct net__state *now;
    uint64_t lengths_then, lengths_now;
};

static bool is_local_task_address(const struct net__state *s, uint32_t address) {
    for (size_t low = 0, high = s->n_selfs; low < high;) { /* sorted by source, then destination */
        size_t mid = (low + high) / 2;
        const struct net__self *x = &s->selfs[mid];
        if (x->source == address) return true;
        if (x->source < address) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    return false;
}

/* If the task's node is down or the address has moved, all entries are deleted: the client's next packet is
 * treated as new, and gets a reset. If the task was only removed as a backend, only flows that
 * would not end by themselves are deleted: datagrams and incomplete TCP handshakes. */
static bool is_stale_flow_to_remote_task(const void *arg, const struct conntrack_entry *e) {
    const struct far *a = arg;
    const struct ct_flush *f = a->f;
    uint32_t task = e->reply_source;
    uint32_t then = find_peer_for_address(f->remotes, f->n_remotes, a->lengths_then, task);
    if (then &&
        then != find_peer_for_address(a->now->remotes, a->now->n_remotes, a->lengths_now, task))
        return !is_local_task_address(a->now, task);
    bool established = e->protocol == IPPROTO_TCP && e->tcp_state != TCP_CONNTRACK_SYN_SENT &&
                       e->tcp_state != TCP_CONNTRACK_SYN_RECV;
    return !established && f->n_left &&
           bsearch(&task, f->left, f->n_left, sizeof task, compare_u32) &&
           !is_local_task_address(a->now, task);
}

/* The agent flushes the entries of local tasks itself. */
static void drop_local_removed_backends(struct ct_flush *f, const struct far *a) {
    size_t n = 0;
    for (size_t i = 0; i < f->n_left; i++)
        if (find_peer_for_address(a->now->remotes, a->now->n_remotes, a->lengths_now, f->left[i]))
            f->left[n++] = f->left[i];
    f->n_left = n;
    if (n > 1) qsort(f->left, n, sizeof *f->left, compare_u32);
}

void ct_flush_stale_remote_flows(struct ct_flush *f, struct conntrack *c,
                                 const struct net__state *now) {
    struct far a = {.f = f,
                    .now = now,
                    .lengths_then = prefix_length_bitmask(f->remotes, f->n_remotes),
                    .lengths_now = prefix_length_bitmask(now->remotes, now->n_remotes)};
    int64_t began_ms = clock_mono_ms();
    drop_local_removed_backends(f, &a);
    int r =
        f->remotes || f->n_left ? conntrack_forget(c, is_stale_flow_to_remote_task, &a, NULL) : 0;
    if (r < 0) log_debug("net.forget", "what=far err=\"%s\"", err_text(r));
    int64_t now_ms = clock_mono_ms();
    ct_flush_fini(f);
    f->after_mono_ms = now_ms + (now_ms - began_ms) * CT_FLUSH_REST;
}
