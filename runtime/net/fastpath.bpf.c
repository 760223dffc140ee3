// SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only
/* The BPF fast path for TCP within one network. The first packet is checked against the host's IP routes; later ones
 * are redirected to the target device. The rest goes through nftables: UDP, published ports, VIPs of a second
 * network, hairpin traffic, fragments, IP options and older connections.
 * An automatic IPv6 address ends with its task's IPv4 address, so both families use the same tables and IP routes. */
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/in.h>
#include <linux/ip.h>
#include <linux/ipv6.h>
#include <linux/pkt_cls.h>
#include <linux/tcp.h>
#include <linux/udp.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#include "fastpath_shared.h"
#include "probe_frame.h"

#define inline static __attribute__((always_inline))

enum {
    IP_AT = sizeof(struct ethhdr),
    TCP4_AT = IP_AT + sizeof(struct iphdr),
    TCP6_AT = IP_AT + sizeof(struct ipv6hdr),
    HEADERS = sizeof(struct iphdr) + sizeof(struct tcphdr),
    IPV4 = 2, /* AF_INET */
    FRAGMENT = 0x3fff,
    VXLAN_HAS_NETWORK = 0x08000000,
    CONGESTED = 3, /* the ECN bits, and their value CE (RFC 6040) */
    ECN_CAPABLE = 2,
    PORT_TRIES = 4,
};

struct {
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(max_entries, FASTPATH_FLOWS_MAX);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __type(key, struct fastpath_tuple);
    __type(value, struct fastpath_flow);
} orlop_flows_1 SEC(".maps");

struct { /* route cache, by destination address */
    __uint(type, BPF_MAP_TYPE_LRU_HASH);
    __uint(max_entries, FASTPATH_WAYS_MAX);
    __type(key, __be32);
    __type(value, struct fastpath_way);
} ways SEC(".maps");

struct {
    __uint(type, BPF_MAP_TYPE_LPM_TRIE);
    __uint(max_entries, FASTPATH_NETWORKS_MAX);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __type(key, struct fastpath_subnet);
    __type(value, __u32);
} networks SEC(".maps");

struct { /* VIP -> number of slots */
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(max_entries, FASTPATH_VIPS_MAX);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __type(key, __be32);
    __type(value, __u32);
} vips SEC(".maps");

struct { /* slot -> task address */
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(max_entries, FASTPATH_SLOTS_MAX);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __type(key, struct fastpath_slot);
    __type(value, __be32);
} slots SEC(".maps");

struct { /* next hop of each unencrypted peer -> this node's source address */
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(max_entries, FASTPATH_MACHINES_MAX);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __type(key, __be32);
    __type(value, __be32);
} machines SEC(".maps");

struct { /* enum fastpath_link, by index */
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(max_entries, FASTPATH_LINKS_MAX);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __type(key, __u32);
    __type(value, __u32);
} links SEC(".maps");

struct {
    __uint(type, BPF_MAP_TYPE_ARRAY);
    __uint(max_entries, 1);
    __type(key, __u32);
    __type(value, struct fastpath_settings);
} settings SEC(".maps");

struct { /* by network ID */
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(max_entries, FASTPATH_NETWORKS_MAX);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __type(key, __u32);
    __type(value, struct fastpath_prefixes);
} prefixes SEC(".maps");

struct { /* a set of the addresses that an ipv6_address excludes from IPv6 flows */
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(max_entries, FASTPATH_VIPS_MAX);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __type(key, __be32);
    __type(value, __u32);
} statics SEC(".maps");

struct packet {
    struct fastpath_tuple tuple;
    __u8 syn, ack, fin, rst, congestion;
    __u8 family; /* FASTPATH_IPV6 or 0 */
};

/* Per-packet context. */
struct now {
    struct __sk_buff *skb;
    const struct fastpath_settings *set;
    __u32 tick;
};

/* --- parsing --- */

/* Returns the packet if its first SIZE bytes can be read directly. */
inline void *headers(struct __sk_buff *skb, __u32 size) {
    void *data = (void *) (long) skb->data;
    if (data + size <= (void *) (long) skb->data_end) return data;
    if (skb->len < size || bpf_skb_pull_data(skb, size) < 0) return NULL;
    data = (void *) (long) skb->data;
    return data + size <= (void *) (long) skb->data_end ? data : NULL;
}

inline void parse_tcp(const struct tcphdr *tcp, __be32 source, __be32 destination,
                      struct packet *p) {
    *p = (struct packet){.tuple = {source, destination, tcp->source, tcp->dest},
                         .syn = tcp->syn,
                         .ack = tcp->ack,
                         .fin = tcp->fin,
                         .rst = tcp->rst};
}

inline int parse4(struct __sk_buff *skb, struct packet *p) {
    void *data = headers(skb, TCP4_AT + sizeof(struct tcphdr));
    if (!data) return 0;
    const struct iphdr *ip = data + IP_AT;
    if (ip->version != 4 || ip->ihl != sizeof *ip / 4 || ip->protocol != IPPROTO_TCP ||
        ip->frag_off & bpf_htons(FRAGMENT))
        return 0;
    parse_tcp(data + TCP4_AT, ip->saddr, ip->daddr, p);
    p->congestion = ip->tos & CONGESTED;
    return 1;
}

inline int parse6(struct __sk_buff *skb, struct packet *p) {
    void *data = headers(skb, TCP6_AT + sizeof(struct tcphdr));
    if (!data) return 0;
    const struct ipv6hdr *ip = data + IP_AT;
    if (ip->version != 6 || ip->nexthdr != IPPROTO_TCP) return 0;
    parse_tcp(data + TCP6_AT, ip->saddr.s6_addr32[3], ip->daddr.s6_addr32[3], p);
    p->congestion = ip->flow_lbl[0] >> 4 & CONGESTED;
    p->family = FASTPATH_IPV6;
    return 1;
}

inline int parse(struct __sk_buff *skb, struct packet *p) {
    /* The VLAN tag is in the skb's metadata by now, and would leak to the uplink. */
    if (skb->vlan_present) return 0;
    if (skb->protocol == bpf_htons(ETH_P_IP)) return parse4(skb, p);
    return skb->protocol == bpf_htons(ETH_P_IPV6) && parse6(skb, p);
}

inline int tcp_header_offset(const struct packet *p) {
    return p->family ? TCP6_AT : TCP4_AT;
}

inline __u32 mss_for(const struct packet *p, const struct fastpath_way *w) {
    return w->mss - (tcp_header_offset(p) - TCP4_AT);
}

inline int has_prefix(const struct in6_addr *a, const __be32 prefix[3]) {
    return a->s6_addr32[0] == prefix[0] && a->s6_addr32[1] == prefix[1] &&
           a->s6_addr32[2] == prefix[2];
}

/* Checks what the tuple omits: the family, and the upper bits of IPv6 addresses. */
inline int family_and_prefix_match_flow(struct __sk_buff *skb, const struct packet *p,
                                        const struct fastpath_flow *f) {
    if ((f->bits & FASTPATH_IPV6) != p->family) return 0;
    if (!p->family) return 1;
    const struct fastpath_prefixes *of = bpf_map_lookup_elem(&prefixes, &f->way.network);
    const struct ipv6hdr *ip = (void *) (long) skb->data + IP_AT;
    if (!of || (void *) (ip + 1) > (void *) (long) skb->data_end) return 0;
    return has_prefix(&ip->saddr, of->tasks) &&
           has_prefix(&ip->daddr, f->to.destination == p->tuple.destination ? of->tasks : of->vips);
}

inline struct fastpath_tuple reverse(const struct fastpath_tuple *t) {
    return (struct fastpath_tuple){t->destination, t->source, t->destination_port, t->source_port};
}

/* --- routing --- */

inline __u32 network_of(__be32 address) {
    struct fastpath_subnet key = {32, address};
    __u32 *id = bpf_map_lookup_elem(&networks, &key);
    return id ? *id : 0;
}

inline int fib_lookup(struct __sk_buff *skb, struct bpf_fib_lookup *way,
                      struct fastpath_ethernet *ret) {
    way->family = IPV4;
    way->ifindex = skb->ifindex;
    if (bpf_fib_lookup(skb, way, sizeof *way, 0) != BPF_FIB_LKUP_RET_SUCCESS) return 0;
    __builtin_memcpy(ret->to, way->dmac, ETH_ALEN);
    __builtin_memcpy(ret->from, way->smac, ETH_ALEN);
    return 1;
}

/* Prepares direct VXLAN encapsulation. The overlay device would send each frame through the host's
 * whole output path. */
inline void resolve_vxlan_uplink(const struct now *n, __be32 machine, struct fastpath_way *w) {
    __be32 *own = bpf_map_lookup_elem(&machines, &machine);
    struct bpf_fib_lookup way = {.l4_protocol = IPPROTO_UDP, .ipv4_dst = machine};
    if (!own) return;
    way.ipv4_src = w->own = *own;
    if (!fib_lookup(n->skb, &way, &w->outer)) return;
    w->machine = machine;
    w->uplink = way.ifindex;
}

/* Returns 0 if the fast path cannot be used. This program must be attached to the target device
 * too, or replies would bypass it. */
inline int find_route(const struct now *n, __be32 address, struct fastpath_way *w) {
    struct fastpath_way *known = bpf_map_lookup_elem(&ways, &address);
    struct bpf_fib_lookup way = {.l4_protocol = IPPROTO_TCP,
                                 .tot_len = HEADERS, /* asks for the MTU, too */
                                 .ipv4_dst = address};
    if (known && known->seen == n->tick && known->generation == n->set->generation) {
        *w = *known;
        return w->device != 0;
    }
    *w = (struct fastpath_way){.seen = n->tick, .generation = n->set->generation};
    w->network = network_of(address);
    if (!w->network || !fib_lookup(n->skb, &way, &w->ethernet)) return 0;
    __u32 *kind = bpf_map_lookup_elem(&links, &way.ifindex);
    if (!kind) return 0;
    w->device = way.ifindex;
    w->peer = *kind == FASTPATH_VETH;
    if (*kind == FASTPATH_OVERLAY) {
        w->mss = way.mtu_result - HEADERS;
        resolve_vxlan_uplink(n, way.ipv4_dst, w);
    }
    bpf_map_update_elem(&ways, &address, w, BPF_ANY);
    return 1;
}

/* Picks a random task behind a VIP, or returns 0 if there is none. Other addresses are returned
 * unchanged. */
inline __be32 choose_backend(__be32 address) {
    __u32 *n = bpf_map_lookup_elem(&vips, &address);
    if (!n) return address;
    if (*n == 0) return 0;
    struct fastpath_slot slot = {address, bpf_get_prandom_u32() % *n};
    __be32 *task = bpf_map_lookup_elem(&slots, &slot);
    return task ? *task : 0;
}

/* --- opening a connection --- */

/* Whether the frame's source MAC address is that of the node that the route MACHINE leads to. */
inline int source_mac_matches_node(struct __sk_buff *skb, const struct fastpath_way *machine) {
    __u8 mac[ETH_ALEN];
    if (bpf_skb_load_bytes(skb, ETH_ALEN, mac, sizeof mac) < 0) return 0;
    for (int i = 0; i < ETH_ALEN; i++)
        if (mac[i] != machine->ethernet.to[i]) return 0;
    return 1;
}

/* Inserts both directions. The same client port may already be connected to this task through
 * another VIP, in which case the source port is translated. */
inline int insert_flows(const struct packet *p, struct fastpath_flow *request,
                        const struct fastpath_flow *reply) {
    for (int i = 0; i < PORT_TRIES; i++) {
        struct fastpath_tuple back = reverse(&request->to);
        if (bpf_map_update_elem(&orlop_flows_1, &back, reply, BPF_NOEXIST) == 0) {
            if (bpf_map_update_elem(&orlop_flows_1, &p->tuple, request, BPF_NOEXIST) == 0) return 1;
            bpf_map_delete_elem(&orlop_flows_1, &back);
            return 0;
        }
        request->to.source_port = bpf_htons(0x8000 | (bpf_get_prandom_u32() & 0x7fff));
    }
    return 0;
}

/* Handles a SYN. Both ends must be in one network, and the source must pass a reverse path check. A
 * packet from another node is already load-balanced, and must be for a local task. */
inline int open_flow(const struct now *n, const struct packet *p, struct fastpath_flow *request) {
    struct fastpath_flow reply = {0};
    const struct fastpath_tuple *t = &p->tuple;
    __u32 from = n->skb->ifindex;
    int remote = from == n->set->overlay;
    __be32 task = remote ? t->destination : choose_backend(t->destination);
    if (!task || task == t->source || !find_route(n, t->source, &reply.way) ||
        !find_route(n, task, &request->way) || reply.way.network != request->way.network ||
        reply.way.device != from || request->way.device == from ||
        (remote && !source_mac_matches_node(n->skb, &reply.way)))
        return 0;
    request->to = (struct fastpath_tuple){t->source, task, t->source_port, t->destination_port};
    request->bits = FASTPATH_ASKER | p->family;
    reply.bits = p->family;
    if (p->family && (!family_and_prefix_match_flow(n->skb, p, request) ||
                      bpf_map_lookup_elem(&statics, &request->to.source) ||
                      bpf_map_lookup_elem(&statics, &request->to.destination)))
        return 0;
    request->from = from;
    reply.from = request->way.device;
    reply.to = reverse(t);
    request->seen = reply.seen = n->tick;
    /* A fixed outer source port keeps the connection on one ECMP path. */
    request->port = reply.port = bpf_htons(0xc000 | (bpf_get_prandom_u32() & 0x3fff));
    return insert_flows(p, request, &reply);
}

/* --- closing a connection --- */

inline void delete_flows(const struct fastpath_tuple *tuple, const struct fastpath_tuple *to) {
    struct fastpath_tuple other = reverse(to);
    bpf_map_delete_elem(&orlop_flows_1, tuple);
    bpf_map_delete_elem(&orlop_flows_1, &other);
}

/* Records the TCP state that the agent needs to drain and expire the connection. */
inline void track_tcp_state(const struct packet *p, struct fastpath_flow *f) {
    __u32 bits = 0;
    if (f->bits & FASTPATH_ASKER) {
        if (!p->syn) bits = FASTPATH_ANSWERED;
        if (p->fin) bits |= FASTPATH_ASKER_FINISHED;
        if (p->fin && !(f->bits & FASTPATH_ANSWERER_FINISHED)) bits |= FASTPATH_ASKER_FIRST;
    } else if (p->fin || p->syn) {
        struct fastpath_tuple other = reverse(&f->to);
        bits = p->fin ? FASTPATH_ANSWERER_FINISHED : FASTPATH_WELCOMED;
        f = bpf_map_lookup_elem(&orlop_flows_1, &other);
    }
    if (f && (f->bits & bits) != bits) __sync_fetch_and_or(&f->bits, bits);
}

/* Whether a new SYN from the same port replaces this flow. A closed flow is replaced, and an
 * unanswered one tries another task. A flow whose SYN-ACK was lost must stay: both ends retransmit
 * after one second, so the client could accept the old task's SYN-ACK, continue with the new task,
 * and be reset. */
inline int syn_may_replace_flow(const struct fastpath_flow *f) {
    const __u32 both = FASTPATH_ASKER_FINISHED | FASTPATH_ANSWERER_FINISHED;
    return (f->bits & FASTPATH_ASKER) &&
           (!(f->bits & (FASTPATH_ANSWERED | FASTPATH_WELCOMED)) || (f->bits & both) == both);
}

/* --- forwarding --- */

inline void rewrite_address(struct __sk_buff *skb, int at, __be32 old, __be32 new) {
    if (old == new) return;
    bpf_l4_csum_replace(skb, TCP4_AT + offsetof(struct tcphdr, check), old, new,
                        BPF_F_PSEUDO_HDR | sizeof new);
    bpf_l3_csum_replace(skb, IP_AT + offsetof(struct iphdr, check), old, new, sizeof new);
    bpf_skb_store_bytes(skb, at, &new, sizeof new, 0);
}

/* Replaces a request's VIP with the task, or a response's task with the VIP. */
inline void rewrite_address6(struct __sk_buff *skb, const struct packet *p,
                             const struct fastpath_flow *f) {
    int is_request = p->tuple.destination != f->to.destination;
    if (!is_request && p->tuple.source == f->to.source) return;
    const struct fastpath_prefixes *of = bpf_map_lookup_elem(&prefixes, &f->way.network);
    if (!of) return;
    __be32 old[4], new[4];
    __builtin_memcpy(old, is_request ? of->vips : of->tasks, sizeof of->tasks);
    __builtin_memcpy(new, is_request ? of->tasks : of->vips, sizeof of->tasks);
    old[3] = is_request ? p->tuple.destination : p->tuple.source;
    new[3] = is_request ? f->to.destination : f->to.source;
    int at = is_request ? offsetof(struct ipv6hdr, daddr) : offsetof(struct ipv6hdr, saddr);
    bpf_l4_csum_replace(skb, TCP6_AT + offsetof(struct tcphdr, check), 0,
                        bpf_csum_diff(old, sizeof old, new, sizeof new, 0), BPF_F_PSEUDO_HDR);
    /* Unlike in IPv4, no header checksum offsets this change in a checksum that the hardware computed. */
    bpf_skb_store_bytes(skb, IP_AT + at, new, sizeof new, BPF_F_RECOMPUTE_CSUM);
}

/* AT is relative to the TCP header, which is at offset TCP. */
inline void rewrite_port(struct __sk_buff *skb, int tcp, int at, __be16 old, __be16 new) {
    if (old == new) return;
    bpf_l4_csum_replace(skb, tcp + offsetof(struct tcphdr, check), old, new, sizeof new);
    bpf_skb_store_bytes(skb, tcp + at, &new, sizeof new, 0);
}

/* A task's MTU may exceed the overlay's. Only the first TCP option is examined, because common
 * stacks put the MSS there. Otherwise the outer packets are fragmented. */
inline void clamp_mss(struct __sk_buff *skb, int tcp, __u16 limit) {
    struct {
        __u8 kind, size;
        __be16 mss;
    } option;
    if (bpf_skb_load_bytes(skb, tcp + sizeof(struct tcphdr), &option, sizeof option) < 0) return;
    if (option.kind != 2 || option.size != sizeof option || bpf_ntohs(option.mss) <= limit) return;
    rewrite_port(skb, tcp, sizeof(struct tcphdr) + 2, option.mss, bpf_htons(limit));
}

struct frame {
    __u8 unused[2]; /* aligns the IP header */
    struct ethhdr outer;
    struct iphdr ip;
    struct udphdr udp;
    __be32 flags, network;
    struct fastpath_ethernet inner;
    __be16 type;
    __u8 end[];
};

inline __u16 checksum(const struct iphdr *ip) {
    const __u16 *words = (const void *) ip;
    __u32 sum = 0;
    for (unsigned i = 0; i < sizeof *ip / 2; i++) sum += words[i];
    sum = (sum & 0xffff) + (sum >> 16);
    return (__u16) ~(sum + (sum >> 16));
}

/* Returns 0 if the overlay device must encapsulate the packet instead. */
inline int encapsulate_vxlan_and_redirect(struct __sk_buff *skb, const struct packet *p,
                                          const struct fastpath_way *w, __be16 port) {
    enum { MORE = offsetof(struct frame, end) - offsetof(struct frame, ip), LONGEST = 65535 };
    __u32 len = skb->len - ETH_HLEN;
    if (len > LONGEST - MORE ||
        (skb->gso_size ? skb->gso_size > mss_for(p, w) : len > w->mss + HEADERS))
        return 0;
    struct iphdr ip = {.version = 4,
                       .ihl = sizeof ip / 4,
                       .tos = p->congestion == CONGESTED ? ECN_CAPABLE : p->congestion,
                       .tot_len = bpf_htons(len + MORE),
                       .id = (__be16) bpf_get_prandom_u32(),
                       .ttl = 64,
                       .protocol = IPPROTO_UDP,
                       .saddr = w->own,
                       .daddr = w->machine};
    ip.check = checksum(&ip);
    struct frame h = {.outer.h_proto = bpf_htons(ETH_P_IP),
                      .ip = ip,
                      .udp = {.source = port,
                              .dest = bpf_htons(FASTPATH_PORT),
                              .len = bpf_htons(len + MORE - sizeof ip)},
                      .flags = bpf_htonl(VXLAN_HAS_NETWORK),
                      .network = bpf_htonl(FASTPATH_VNI << 8),
                      .inner = w->ethernet,
                      .type = (__be16) skb->protocol};
    __builtin_memcpy(h.outer.h_dest, w->outer.to, ETH_ALEN);
    __builtin_memcpy(h.outer.h_source, w->outer.from, ETH_ALEN);
    if (bpf_skb_adjust_room(skb, MORE, BPF_ADJ_ROOM_MAC,
                            BPF_F_ADJ_ROOM_FIXED_GSO | BPF_F_ADJ_ROOM_ENCAP_L3_IPV4 |
                                BPF_F_ADJ_ROOM_ENCAP_L4_UDP | BPF_F_ADJ_ROOM_ENCAP_L2(ETH_HLEN) |
                                BPF_F_ADJ_ROOM_ENCAP_L2_ETH) < 0)
        return 0;
    if (bpf_skb_store_bytes(skb, 0, &h.outer, ETH_HLEN + MORE, 0) < 0) return TC_ACT_SHOT;
    return bpf_redirect(w->uplink, 0);
}

inline int forward(struct __sk_buff *skb, const struct packet *p, const struct fastpath_flow *f) {
    const struct fastpath_tuple *old = &p->tuple, *new = &f->to;
    const struct fastpath_way *w = &f->way;
    if (p->family) {
        rewrite_address6(skb, p, f);
    } else {
        rewrite_address(skb, IP_AT + offsetof(struct iphdr, saddr), old->source, new->source);
        rewrite_address(skb, IP_AT + offsetof(struct iphdr, daddr), old->destination,
                        new->destination);
    }
    rewrite_port(skb, tcp_header_offset(p), offsetof(struct tcphdr, source), old->source_port,
                 new->source_port);
    rewrite_port(skb, tcp_header_offset(p), offsetof(struct tcphdr, dest), old->destination_port,
                 new->destination_port);
    if (w->peer) return bpf_redirect_peer(w->device, 0);
    if (p->syn && w->mss) clamp_mss(skb, tcp_header_offset(p), mss_for(p, w));
    int sent = w->machine ? encapsulate_vxlan_and_redirect(skb, p, w, f->port) : 0;
    if (sent) return sent;
    bpf_skb_store_bytes(skb, 0, &w->ethernet, sizeof w->ethernet, 0);
    return bpf_redirect(w->device, 0);
}

/* Updates the flow's ingress device after the task's link was recreated. */
inline int update_flow_ingress_device(const struct now *n, const struct packet *p,
                                      struct fastpath_flow *f) {
    struct fastpath_way way;
    if (!find_route(n, p->tuple.source, &way) || way.device != n->skb->ifindex) return 0;
    f->from = way.device;
    return 1;
}

/* All nodes' traffic arrives on one device, so compare the sender with the reverse flow's next
 * hop. */
inline int is_from_wrong_node(const struct now *n, const struct fastpath_flow *f) {
    if (n->skb->ifindex != n->set->overlay) return 0;
    struct fastpath_tuple other = reverse(&f->to);
    const struct fastpath_flow *back = bpf_map_lookup_elem(&orlop_flows_1, &other);
    return back && !source_mac_matches_node(n->skb, &back->way);
}

/* Routes can change during a connection. Returns 0 if there is none now. */
inline int refresh_route(const struct now *n, struct fastpath_flow *f) {
    struct fastpath_way way;
    if (f->way.seen == n->tick && f->way.generation == n->set->generation) return 1;
    if (!find_route(n, f->to.destination, &way)) return 0;
    f->way = way;
    f->seen = n->tick;
    return 1;
}

/* Responds in the kernel, so that a stalled agent does not make its node's containers look unreachable. */
inline int respond_to_overlay_probe(const struct now *n) {
    struct {
        struct ethhdr ethernet;
        struct probe_header probe;
    } __attribute__((packed)) in, out;
    if (n->skb->ifindex != n->set->overlay || bpf_skb_load_bytes(n->skb, 0, &in, sizeof in) < 0 ||
        in.probe.type != PROBE_REQUEST)
        return TC_ACT_OK;
    if (n->skb->pkt_type != PACKET_HOST) return TC_ACT_SHOT;
    __builtin_memcpy(out.ethernet.h_dest, in.ethernet.h_source, ETH_ALEN);
    __builtin_memcpy(out.ethernet.h_source, in.ethernet.h_dest, ETH_ALEN);
    out.ethernet.h_proto = in.ethernet.h_proto;
    out.probe = (struct probe_header){.type = PROBE_RESPONSE};
    if (in.probe.flags & PROBE_ACCEPTS_ACK &&
        bpf_skb_change_tail(n->skb, ETH_HLEN + PROBE_SMALL_BYTES, 0) == 0)
        out.probe.type = PROBE_ACK;
    if (bpf_skb_store_bytes(n->skb, 0, &out, sizeof out, 0) < 0) return TC_ACT_SHOT;
    return bpf_redirect(n->skb->ifindex, 0);
}

SEC("tc")
int fastpath(struct __sk_buff *skb) {
    struct packet p;
    __u32 first = 0;
    struct now n = {skb, bpf_map_lookup_elem(&settings, &first),
                    FASTPATH_TICKS(bpf_ktime_get_coarse_ns())};
    if (n.set && skb->protocol == bpf_htons(PROBE_ETHERTYPE)) return respond_to_overlay_probe(&n);
    if (!n.set || !parse(skb, &p)) return TC_ACT_OK;
    struct fastpath_flow *known = bpf_map_lookup_elem(&orlop_flows_1, &p.tuple), flow = {0};
    if (known && !family_and_prefix_match_flow(skb, &p, known)) return TC_ACT_OK;
    if (known && known->from != skb->ifindex && !update_flow_ingress_device(&n, &p, known))
        return TC_ACT_OK;
    if (known && is_from_wrong_node(&n, known)) return TC_ACT_SHOT;
    if (known && p.syn && !p.ack && syn_may_replace_flow(known)) {
        delete_flows(&p.tuple, &known->to);
        known = NULL;
    }
    if (!known) {
        if (!p.syn || p.ack || !open_flow(&n, &p, &flow)) return TC_ACT_OK;
        return forward(skb, &p, &flow);
    }
    if (!p.rst) track_tcp_state(&p, known);
    if (!refresh_route(&n, known)) return TC_ACT_SHOT; /* TCP retransmits it */
    flow = *known;
    if (p.rst) delete_flows(&p.tuple, &flow.to);
    return forward(skb, &p, &flow);
}

char gpl[] SEC("license") = "GPL";
