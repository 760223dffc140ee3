// SPDX-License-Identifier: Apache-2.0
/* The static chains of both tables. Rules in if_clustered() apply only with several nodes. rules_family.h explains the
 * placeholders. DNS, and `cross` for tasks in several networks, are needed only for IPv4. */
#include <stdio.h>

#include "overlay.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "reinject.h"
#include "rules_family.h"
#include "rules_int.h"

/* Sets that both tables have, because both filter. */
static const char shared_sets[] = "  set ours { type devgroup; }\n"
                                  "  set internal { type devgroup; }\n"
                                  "  set isolated { type devgroup; }\n"
                                  "  set tenants { type devgroup; }\n"
                                  "  set gateway$6 { type devgroup . $addr; }\n"
                                  "  set samenet$6 { type $addr . $addr; flags interval; }\n"
                                  "  set crossok { type ipv4_addr . devgroup; }\n"
                                  "  set uplink { type ifname; }\n"
                                  "  set uplink_self { type ifname . ifname; }\n";

static const char maps[] =
    "  map self$6 { type $addr . $addr : $addr; }\n"
    "  map cross { type ipv4_addr . devgroup : ipv4_addr; }\n"
    "  map svc$6 { type $addr : verdict; }\n"
    "  set served$6 { type $addr; }\n"
    "  map ep$6 { type $addr . mark : $addr; }\n"
    "  set held$6 { type inet_proto . inet_service; }\n"
    "  set heldh$6 { type $addr . inet_proto . inet_service; }\n"
    "  map pub$6 { type inet_proto . inet_service : verdict; }\n"
    "  map pub_ep$6 { type inet_proto . inet_service . mark : $addr . inet_service; }\n"
    "  map pubh$6 { type $addr . inet_proto . inet_service : verdict; }\n"
    "  map pubh_ep$6 { type $addr . inet_proto . inet_service . mark : $addr . "
    "inet_service; }\n"
    "  map owners { type devgroup . mark : mark; }\n"
    "  map asking { type devgroup : verdict; }\n"
    "  map asked { type devgroup : verdict; }\n"
    "  set conns { type mark; size 65536; flags dynamic; }\n"
    "  set crowded { type mark; size 65536; flags dynamic,timeout; }\n";

enum { SUBNET_MAX = 2 * CIDR_TEXT_MAX };

static void format_vip_pool(const struct net_config *cfg, char ret[static SUBNET_MAX]) {
    char ip[STR_IPV4_MAX];
    snprintf(ret, SUBNET_MAX, "${%s/%u|" IPV6_VIP_POOL "}", str_from_ipv4(cfg->vip_pool, ip),
             cfg->vip_pool_prefix & 63);
}

/* Tests whether an address is in an Orlop network: then it is in the same network as itself. Only
 * new connections reach these lookups. */
#define SOURCE_IS_OURS "$ip saddr . $ip saddr @samenet$6"
#define TARGET_IS_OURS "$ip daddr . $ip daddr @samenet$6"

#define OVERLAY "0x4f52ffff"
#define SEALED "0x4f52fffe"
#define ADMITTED "0x4f520000" /* of REINJECT_IN */
#define PORT "7671"
#define OWN_PORTS "7671-7672"
#define BLOCK_MASK "${255.255.255.240|ffff:ffff:ffff:ffff:ffff:ffff:ffff:fff0}"
static_assert(NET__GROUP_OVERLAY == 0x4f52ffff && NET__GROUP_SEALED == 0x4f52fffe, "as the texts");
static_assert(NET__GROUP_BASE == 0x4f520000 && NET__BLOCK == 28, "as the texts");
static_assert(DEFAULT_OVERLAY_PORT == 7671 && DEFAULT_WIREGUARD_PORT == 7672, "as the texts");

/* `ip daddr 127.0.0.0/8` and `169.254.0.0/16` as raw matches, for chains that IPv6 cannot reach.
 * They avoid the family check that nft adds to each rule. */
#define TO_LOOPBACK "@nh,128,8 127"
#define TO_METADATA "@nh,128,16 0xa9fe"

/* A task's MTU exceeds the overlay's. TCP gets its MSS clamped, and other protocols get ICMP
 * errors, so running tasks need no change when other nodes join. */
static const char clamp_mss[] =
    "    oifgroup " OVERLAY " tcp flags syn tcp option maxseg size set rt mtu\n";

/* VXLAN packets are untracked; their contents are tracked. Any local user could forge one with a
 * UDP socket, and WireGuard would authenticate it. Genuine VXLAN packets for that user's traffic to
 * a task have the same socket owner, so they are identified by an inherited priority that the user
 * cannot set. */
#define FOR_A_TASK "4e52:0"
static const char for_tasks[] =
    "    oifgroup " OVERLAY " meta skuid != 0 meta priority set " FOR_A_TASK "\n"
    "    ct status dnat meta skuid != 0 " TARGET_IS_OURS " meta priority set " FOR_A_TASK "\n";
static const char frames_out[] =
    "  chain frames_out { type filter hook output priority raw; policy accept;\n"
    "    udp dport " PORT " notrack meta skuid != 0 meta priority != " FOR_A_TASK " drop\n"
    "  }\n";

/* Returns RULES in a cluster, and "" on a single node. */
static const char *if_clustered(const struct net_own *own, const char *rules) {
    return own && own->number ? rules : "";
}

static const char *if_ipv6(const struct net_config *cfg, const char *rules) {
    return cfg->ipv6 ? rules : "";
}

/* Drops link-local and multicast addresses. Neighbours are static, so router advertisements and redirects are not
 * needed. A routing header would hide the real destination from the rules. */
#define ONLY_ROUTABLE_IPV6                                                                         \
    "    ip6 saddr fe00::/7 drop\n    ip6 daddr fe00::/7 drop\n    meta nfproto ipv6 exthdr rt "   \
    "exists drop\n"
#define NO_IPV6 "    meta nfproto ipv6 drop\n"

/* The inner source MAC address, after the UDP and VXLAN headers and the destination. Each node has
 * one, so it identifies the sender of the inner packet. */
#define INNER_SENDER "@th,176,48"

static const char far_sets[] =
    "  map peers { typeof ip saddr . " INNER_SENDER " : verdict; size 4096; }\n"
    "  map peers6 { typeof ip6 saddr . " INNER_SENDER " : verdict; size 4096; }\n"
    "  set machines$6 { type $addr; }\n"
    "  set blocks$6 { type ether_addr . $addr; }\n"
    "  set singles$6 { type ether_addr . $addr; }\n";
static const char far_maps[] =
    "  set unproven { type ipv4_addr; }\n"
    "  set anywhere { type inet_proto . inet_service; }\n"
    "  set opens$6 { type $addr . inet_proto . inet_service; }\n"
    "  map entry { type ether_addr : mark; }\n"
    "  map zone { typeof ether saddr : ct zone; }\n"
    "  set home { type ipv4_addr . ipv4_addr; }\n"
    "  map far { type ipv4_addr . ipv4_addr : ipv4_addr; flags interval; }\n";

/* Both tables validate source addresses, in case the other is missing. The check is the most
 * expensive one and runs for every packet, so `orlop_hold` runs first and marks what it has
 * checked, and the second table trusts the mark. */
struct judge {
    const char *priority, *first, *last;
    const char *good;  /* the verdict for a valid source */
    const char *zones; /* see write_overlay_antispoof_chains */
};
#define JUDGED "0x4e800000"
static const struct judge hold_judge = {"raw", "", "    meta mark set " JUDGED "\n",
                                        "meta mark set " JUDGED " accept", ""};
static const struct judge own_judge = {
    "raw + 1", "    meta mark " JUDGED " meta mark set 0 accept\n", "", "accept",
    "    ct original zone set ether saddr map @zone\n"};

/* Drops VXLAN packets from unknown senders, and leaves those of peers untracked. Comparing with
 * this node's address is cheaper than a lookup among the local ones. */
static void write_vxlan_input_rules(struct buf *out, const struct net_own *own) {
    char ip[HOST_IP_MAX];
    const char *six = host_is_v6(&own->address) ? "6" : "";
    buf_printf(out,
               "    udp dport " PORT " ip%s daddr %s ip%s saddr . " INNER_SENDER " vmap @peers%s\n"
               "    udp dport " PORT " fib daddr type local drop\n",
               six, host_from_ip(&own->address, ip), six, six);
}

/* A packet with a task's source address must come from that task's node. Other sources are clients
 * of published ports. A client may use one source port towards two nodes that forward to the same
 * task, so each node has a conntrack zone, and the task sees two ports. */
static void write_overlay_antispoof_chains(struct buf *out, const struct net_config *cfg,
                                           const struct net_own *own, const struct judge *j) {
    buf_printf(out,
               "  chain plain {\n"
               "    notrack\n"
               "%s"
               "  }\n"
               "  chain sealed {\n"
               "    iifgroup != " SEALED " drop\n"
               "    goto plain\n"
               "  }\n"
               "  chain unsealed {\n",
               j->last);
    write_vxlan_input_rules(out, own);
    buf_printf(out,
               "    drop\n"
               "  }\n"
               "  chain client {\n"
               "%s"
               "    " SOURCE_IS_OURS " drop\n"
               "    fib saddr type local drop\n"
               "%s"
               "  }\n"
               "  chain frame {\n"
               "    %s drop\n"
               "    ether saddr . $ip saddr & " BLOCK_MASK
               " @blocks$6 fib saddr . iif oif exists %s\n"
               "    ether saddr . $ip saddr @singles$6 fib saddr . iif oif exists %s\n"
               "    goto client\n"
               "  }\n",
               cfg->ipv6 ? ONLY_ROUTABLE_IPV6 : NO_IPV6, j->zones,
               cfg->ipv6 ? "ip daddr 127.0.0.0/8" : TO_LOOPBACK, j->good, j->good);
}

/* Drops forbidden packets before conntrack sees them. This runs for every packet, so it tests the
 * link group with a mask instead of a set. It checks the source of every packet, because a forged
 * one could end another task's connection. */
static void write_antispoof_chains(struct buf *out, const struct net_config *cfg,
                                   const struct net_own *own, const struct judge *j) {
    static const char dispatch[] = "    iifgroup vmap { " OVERLAY " : goto frame, " SEALED
                                   " : goto unsealed, " ADMITTED " : goto admitted }\n";
    bool others = own && own->number;
    if (others) write_overlay_antispoof_chains(out, cfg, own, j);
    if (cfg->ipv6)
        buf_printf(out,
                   "  chain inside6 {\n" ONLY_ROUTABLE_IPV6
                   "    fib saddr . iif oif missing drop\n%s  }\n",
                   j->last);
    buf_printf(out,
               "  chain admitted {\n"
               "%s"
               "    " TO_LOOPBACK " drop\n"
               "    ip frag-off set 0 accept\n"
               "  }\n"
               "  chain inside {\n"
               "%s%s"
               "    " TO_LOOPBACK " drop\n"
               "    " TO_METADATA " drop\n"
               "    fib saddr . iif oif missing drop\n"
               "%s"
               "  }\n"
               "  chain guard { type filter hook prerouting priority %s; policy accept;\n"
               "%s"
               "    meta iifgroup & 0xffff0000 == 0x%x goto inside\n",
               if_ipv6(cfg, "    meta nfproto ipv6 accept\n"),
               others ? dispatch
               : own  ? "    iifgroup " ADMITTED " goto admitted\n"
                      : "    iifgroup " ADMITTED " goto admitted\n"
                        "    iifgroup { " OVERLAY ", " SEALED " } accept\n",
               cfg->ipv6 ? "    meta nfproto ipv6 goto inside6\n" : NO_IPV6, j->last, j->priority,
               j->first, NET__GROUP_BASE);
    if (others) write_vxlan_input_rules(out, own);
    /* The DNS server identifies a client by its source address, which a host on the LAN can
     * forge. */
    buf_puts(out, "    udp dport 53 iifname != \"lo\" ip saddr . ip daddr @samenet drop\n"
                  "    ip daddr 127.0.0.0/8 iifname != \"lo\" drop\n"
                  "  }\n");
}

/* Traffic that leaves the node. Unused pool addresses would follow the default route, so they are
 * refused, except where the host has its own route. */
static void outbound_rules(struct buf *out, const struct net_config *cfg) {
    static const char leaving[] = "    iifgroup @ours iifgroup != @internal oifgroup != @ours";
    /* The metadata services of Alibaba and Azure, which hold credentials and are not link-local. */
    static const char clouds[] = "    iifgroup @tenants oifgroup != @ours ip daddr "
                                 "{ 100.100.100.200, 168.63.129.16 } drop\n";
    /* The metadata services of AWS, Google, Oracle, Akamai and Scaleway, and 169.254.0.0/16 through NAT64. For tenants
     * also the private IPv4 ranges, which have the other nodes, and `clouds`. */
    static const char ipv6[] =
        "    iifgroup @ours oifgroup != @ours ip6 daddr { fd00:ec2::/32, fd20:ce::254, "
        "fd00:c1::a9fe:0/112, fd00:a9fe:a9fe::1, fd00:42::42, 64:ff9b::a9fe:0/112 } drop\n"
        "    iifgroup @tenants ip6 daddr { 64:ff9b::a00:0/104, 64:ff9b::6440:0/106, "
        "64:ff9b::ac10:0/108, 64:ff9b::c0a8:0/112, 64:ff9b::a83f:8110, 64:ff9b:1::/48 } drop\n";
    /* Other protocols have no port to translate, so a tenant's packets would look like the node's
     * own. A tunnel endpoint would trust them, and the tenant would receive the node's traffic. */
    static const char protocols[] =
        "    iifgroup @tenants oifgroup != @ours $family meta l4proto != { "
        "tcp, udp, ${icmp|ipv6-icmp} } goto refuse_host\n";
    char ip[STR_IPV4_MAX];
    buf_puts(out, clouds);
    buf_puts(out, if_ipv6(cfg, ipv6));
    buf_puts(out, protocols);
    buf_printf(
        out, "%s $ip daddr . $ip daddr != @samenet$6 $ip daddr != ${%s/%u|" IPV6_POOL "} accept\n",
        leaving, str_from_ipv4(cfg->task_pool, ip), cfg->task_pool_prefix);
    for (size_t i = 0; i < cfg->reached.n; i++)
        buf_printf(out, "%s ip daddr . ip daddr != @samenet ip daddr %s/%u accept\n", leaving,
                   str_from_ipv4(cfg->reached.parts[i].subnet, ip),
                   cfg->reached.parts[i].prefix_len);
}

/* A task's packet to these ports of any node would be accepted as overlay traffic, with an
 * arbitrary inner source and destination. */
#define NO_FRAMES "udp dport " OWN_PORTS " drop\n"

/* A reply to the VXLAN port could forge overlay traffic too, which passes as established. A peer's kernel never
 * sends from it, but its tasks can, by choice or through masquerading. */
#define NO_FRAMES_AS_ANSWERS "    udp sport " PORT " $ip saddr @machines$6 drop\n"

/* Conntrack ignores the ingress device, so a host on the LAN that guesses a port could inject
 * datagrams between two tasks. TCP has sequence numbers, and is spared the set lookup. */
#define NO_FORGED_DATAGRAMS                                                                        \
    "    meta l4proto udp meta iifgroup & 0xffff0000 != 0x4f520000 oifgroup @ours " SOURCE_IS_OURS \
    " drop\n"

/* Conntrack cannot match the reply to a broadcast or multicast ping (multicast.h) with its request. */
#define REPLIES_TO_BROADCAST                                                                       \
    "    ct state invalid icmp type echo-reply oifgroup @ours oifgroup != "                        \
    "@tenants iifgroup @ours ip saddr . ip daddr @samenet accept\n"

/* IPv6 forwarding is global, but must not make the host a router for others. With br_netfilter, bridged frames pass
 * this hook too. The set recognises them, because nftables cannot compare iif with oif. */
static const char transit_chain[] =
    "  set bridges { type iface_index . iface_index; size 65536; flags dynamic,timeout; }\n"
    "  chain transit6 {\n"
    "    meta iifkind \"bridge\" update @bridges { iif . iif timeout 1m } iif . oif @bridges "
    "accept\n"
    "    drop\n"
    "  }\n";
static const char to_transit[] =
    "    meta nfproto ipv6 iifgroup != @ours oifgroup != @ours goto transit6\n";

/* The parts of the forward chain that differ between the tables. Established connections were
 * checked when they began, and are accepted first because they are nearly all packets. Invalid
 * packets are dropped: they would skip NAT, arrive with a task's address instead of the VIP, and
 * provoke a reset that ends the connection. */
struct passage {
    const char *priority, *first;
    const char *counted;   /* counts inbound connections against the tenant */
    const char *published; /* where other nodes may forward clients */
    const char *refuse;
    const char *other_machines; /* blocks tenants' access to other nodes */
};
static void write_forward_chain(struct buf *out, const struct net_config *cfg,
                                const struct net_own *own, const struct passage *t) {
    char vips[SUBNET_MAX];
    format_vip_pool(cfg, vips);
    /* Traffic to a published port that entered at another node, or comes from that node. It is
     * never forwarded further. Misses are dropped, not rejected: after a stale forward or during a
     * reload, the TCP retransmission finds a task, whereas a reset would reach the client. */
    if (*if_clustered(own, "x"))
        buf_printf(out,
                   "  chain from_far {\n"
                   "    oifgroup " OVERLAY " drop\n"
                   "    oifgroup != @ours drop\n"
                   "    oifgroup @internal drop\n"
                   "    " SOURCE_IS_OURS " drop\n"
                   "%s"
                   "  }\n",
                   t->published);
    if (cfg->no_ipv6_transit) buf_puts(out, transit_chain);
    buf_printf(out,
               "  chain through { type filter hook forward priority %s; policy accept;\n"
               "%s" NO_FORGED_DATAGRAMS "    ct state established,related accept\n"
               "%s"
               "    iifgroup != @ours oifgroup != @ours iifname . oifname @uplink_self accept\n"
               "    iifgroup != @ours oifgroup != @ours meta nfproto ipv4 iifname @uplink drop\n"
               "    iifgroup != @ours oifgroup != @ours accept\n" REPLIES_TO_BROADCAST
               "    ct state invalid drop\n"
               "    oifgroup @isolated drop\n"
               "%s"
               "    oifgroup @ours iifgroup @ours $ip saddr . $ip daddr @samenet$6 accept\n"
               "%s"
               "    iifgroup @ours ip saddr . meta oifgroup @crossok accept\n"
               "    iifgroup != @internal ct status dnat ct original $ip daddr != %s oifgroup != "
               "@internal accept\n",
               t->priority, t->first, cfg->no_ipv6_transit ? to_transit : "", t->counted,
               if_clustered(own, "    iifgroup " OVERLAY " goto from_far\n"), vips);
    buf_puts(out, if_clustered(own, "    iifgroup @ours oifgroup != @ours " NO_FRAMES));
    buf_puts(out, t->other_machines);
    outbound_rules(out, cfg);
    buf_printf(out, "%s  }\n", t->refuse);
}

/* Tasks may reach DNS on their own network's gateway. Unless the network is internal or a tenant's,
 * they may also reach the host's services, but not through another network's gateway. This runs in
 * the existing prerouting chain, because another base chain would slow every packet of the host. */
static void write_host_access_chain(struct buf *out, const struct net_config *cfg,
                                    const struct net_own *own, const char *refuse) {
    buf_printf(
        out,
        "  chain refuse_host {\n%s  }\n"
        "  chain to_host {\n"
        "    ct state related accept\n"
        "%s%s"
        "    meta l4proto { tcp, udp } th dport 53 meta iifgroup . ip daddr @gateway accept\n"
        "    iifgroup @internal goto refuse_host\n"
        "    iifgroup @tenants goto refuse_host\n"
        "    meta iifgroup . $ip daddr @gateway$6 accept\n"
        "    " TARGET_IS_OURS " goto refuse_host\n"
        "  }\n",
        refuse, if_ipv6(cfg, ACCEPT_FIRST_OF_BLOCK),
        if_clustered(own, "    iifgroup " OVERLAY " drop\n    " NO_FRAMES));
}
/* An ICMP error is `related` to whatever connection it quotes, and passes with that. A tenant's must quote one with an
 * end in its own network. */
#define NO_ERRORS_OF_OTHERS                                                                        \
    "    ct state related iifgroup @tenants $ip saddr . ct original $ip saddr != @samenet$6 "      \
    "$ip saddr . ct reply $ip saddr != @samenet$6 drop\n"

#define TO_HOST "    iifgroup @ours fib daddr type != unicast goto to_host\n"

static const char refusal[] = "    meta l4proto tcp reject with tcp reset\n"
                              "    reject with icmpx admin-prohibited\n";
static const char silent[] = "    drop\n";
/* Connections from local tasks are already counted, in chain `after_dnat`. */
static const char counted[] = "    iifgroup != @ours oifgroup vmap @asked\n"
                              "    iifgroup " OVERLAY " oifgroup vmap @asked\n";

/* Port 53 is allowed too: a task's `dns` may be another task, which the first task's node
 * queries. */
static const char to_published[] = "    $ip daddr . meta l4proto . th dport @opens$6 accept\n"
                                   "    meta l4proto { tcp, udp } th dport 53 accept\n"
                                   "    drop\n";

/* Every node serves every published port. A tenant's connection to another node's published port is
 * translated here, because there a host program may own that port, and could not tell the tenant
 * from this node. Nothing else of a tenant's reaches other nodes, including ports in host mode.
 * Nodes report their own addresses, so local and task addresses are excluded. An unproven address
 * may be a third party's, so it is refused instead of translated; otherwise the port's owner would
 * receive those connections. */
static const char ask_machines[] =
    "    iifgroup @tenants ip daddr @machines iifgroup != @internal fib daddr type != local "
    "ip daddr . ip daddr != @samenet goto ask_machine\n";
static const char ask_machine[] =
    "  chain ask_machine {\n"
    "    ip daddr @unproven accept\n"
    "    ip daddr . meta l4proto . th dport vmap @pubh\n"
    "    meta l4proto . th dport @anywhere meta l4proto . th dport vmap @pub\n"
    "  }\n";
static const char to_machines[] =
    "    iifgroup @tenants oifgroup != @ours $ip daddr @machines$6 goto refuse_host\n";
static const char no_machines[] =
    "    iifgroup @tenants oifgroup != @ours $ip daddr @machines$6 drop\n";

/* SNAT for three cases: a task in two networks, as in `cross`; a node whose connection is forwarded
 * back to one of its own tasks, and must not see its own address as the source; and a task that
 * connects to another network's published port, where it appears as this node. */
static void write_overlay_snat_rules(struct buf *out, const struct net_own *own) {
    char ip[STR_IPV4_MAX], ip6[CIDR_TEXT_MAX];
    const struct cidr node = ipv6_of_node(own->number);
    str_from_ipv4(net__hop(own->number, &own->address), ip);
    cidr_text(&node, ip6);
    buf_printf(out,
               "    oifgroup " OVERLAY " snat ip to ip saddr . ip daddr map @far\n"
               "    oifgroup " OVERLAY
               " $ip saddr ${. rt ip nexthop @home|@machines6} snat $ip to ${%s|%s}\n"
               "    oifgroup " OVERLAY " " SOURCE_IS_OURS
               " $ip saddr . $ip daddr != @samenet$6 snat $ip to ${%s|%s}\n",
               ip, ip6, ip, ip6);
}

/* An unanswered SYN expires after a second, so its retransmission picks a task again. The first
 * task's node may have failed without being detected yet. */
static void write_syn_timeout_chain(struct buf *out, const struct net_config *cfg) {
    if (!cfg->no_timeouts)
        buf_puts(
            out,
            "  ct timeout unanswered { protocol tcp; l3proto ip; policy = { syn_sent : 1 }; }\n");
    buf_printf(out, "  chain retry {\n%s  }\n",
               cfg->no_timeouts ? "" : "    ct timeout set \"unanswered\"\n");
}

/* A tenant's closed connections no longer count against its limit, but would stay in the global
 * conntrack table for two minutes, so a few thousand per second could fill it. A connection has
 * only one timeout policy, so that for DNAT repeats the setting of `retry`. */
static void write_closed_tcp_timeout_chain(struct buf *out, const struct net_config *cfg) {
#define ENDED "protocol tcp; l3proto ip; policy = { time_wait : 2, close : 2"
    if (!cfg->no_timeouts)
        buf_puts(out, "  ct timeout ended { " ENDED " }; }\n"
                      "  ct timeout ended_or_unanswered { " ENDED ", syn_sent : 1 }; }\n");
    buf_printf(out, "  chain counted {\n%s  }\n",
               cfg->no_timeouts
                   ? ""
                   : "    ct status dnat ct timeout set \"ended_or_unanswered\" return\n"
                     "    ct timeout set \"ended\"\n");
}

/* Each DNS query has a conntrack entry, by default for 30 seconds. At 300 queries per second, those
 * alone would use up a tenant's connection limit. */
static void write_dns_timeout_chain(struct buf *out, const struct net_config *cfg) {
    if (!cfg->no_timeouts)
        buf_puts(out, "  ct timeout names { protocol udp; l3proto ip; policy = { unreplied : 5, "
                      "replied : 5 }; }\n");
    buf_printf(out, "  chain ask_name {\n%s    accept\n  }\n",
               cfg->no_timeouts ? "" : "    meta l4proto udp ct timeout set \"names\"\n");
}

static void write_nat_chains(struct buf *out, const struct net_config *cfg,
                             const struct net_own *own, const char *vips) {
    /* Link-local connections cannot be routed, so the proxy serves them. */
    const char *link_local =
        if_ipv6(cfg, "    ip6 saddr fe80::/10 accept\n    ip6 daddr fe80::/10 accept\n");
    /* DNS of a gateway comes before a published port 53. Internal networks have no published ports.
     */
    buf_printf(out,
               "  chain ask {\n"
               "    $ip daddr . meta l4proto . th dport @heldh$6 meta mark set 0x%x accept\n"
               "    $family meta l4proto . th dport @held$6 meta mark set 0x%x accept\n"
               "  }\n"
               "%s"
               "  chain dnat_in { type nat hook prerouting priority dstnat; policy accept;\n"
               "    $ip daddr %s $ip daddr vmap @svc$6\n"
               "%s"
               "    fib daddr type != local accept\n"
               "%s"
               "    meta l4proto { tcp, udp } th dport 53 meta iifgroup . ip daddr @gateway goto "
               "ask_name\n"
               "    iifgroup @internal accept\n"
               "%s"
               "    iifname != \"" REINJECT_IN "\" iifgroup != @ours jump ask\n"
               "    $ip daddr . meta l4proto . th dport vmap @pubh$6\n"
               "    $family meta l4proto . th dport vmap @pub$6\n"
               "  }\n",
               REINJECT_MARK, REINJECT_MARK, if_clustered(own, ask_machine), vips,
               if_clustered(own, ask_machines),
               if_clustered(own, "    iifgroup " OVERLAY " accept\n"), link_local);
    buf_printf(out,
               "  chain dnat_out { type nat hook output priority -100; policy accept;\n"
               "    $ip daddr ${127.0.0.0/8|::1} accept\n"
               "%s"
               "    fib daddr type != local accept\n"
               "    $ip daddr . meta l4proto . th dport vmap @pubh$6\n"
               "    $family meta l4proto . th dport vmap @pub$6\n"
               "  }\n"
               "  chain nat_post { type nat hook postrouting priority srcnat; policy accept;\n"
               "    snat $ip to $ip saddr . $ip daddr map @self$6\n"
               "    snat ip to ip saddr . meta oifgroup map @cross\n",
               link_local);
    if (*if_clustered(own, "x")) write_overlay_snat_rules(out, own);
    /* Tenants get random source ports. Otherwise one could impersonate a host program or a
     * published port, and receive its traffic. */
    buf_puts(out,
             "    iifgroup @tenants oifgroup != @ours meta l4proto { tcp, udp } " SOURCE_IS_OURS
             " masquerade to :32768-65535 fully-random\n"
             "    oifgroup != @ours oifname != \"lo\" " SOURCE_IS_OURS " masquerade\n"
             "  }\n");
}

/* A VIP without backends is rejected before routing; TCP gets a reset, which unlike ICMP is not
 * rate-limited. A packet that still has a served VIP here raced with a reload, or is invalid for
 * its connection. It is dropped, because a retransmission will succeed and a rejection is final. So
 * is a new connection to a task whose link has just gone. Packets of a task whose network was
 * removed are dropped, or they would be forwarded as unrelated traffic. Finally, the marks that
 * selected the slots are cleared. */
static void write_after_dnat_chains(struct buf *out, const struct net_own *own, const char *vips) {
    /* A reply returns through the node at which the connection entered. */
    static const char back[] =
        "    ct mark & 0xff000000 == 0x4f000000 ct direction reply meta mark set ct mark\n";
    static const char entry[] = NO_FRAMES_AS_ANSWERS
        "    iifgroup " OVERLAY " fib daddr oif missing drop\n"
        "    iifgroup " OVERLAY
        " $ip saddr . $ip saddr != @samenet$6 ct mark set ether saddr map @entry\n";
    buf_printf(
        out,
        "  chain after_dnat { type filter hook prerouting priority -99; policy accept;\n"
        "%s"
        "    ct state %s accept\n" NO_ERRORS_OF_OTHERS
        "    meta iifgroup & 0xffff0000 == 0x%x iifgroup != " ADMITTED " iifgroup != @ours drop\n"
        "%s"
        "    ct state new ct status dnat fib daddr oifname != \"ol*\" " TARGET_IS_OURS " drop\n"
        "    $ip daddr @served$6 iifgroup @ours drop\n"
        "    $ip daddr %s iifgroup @ours meta l4proto tcp reject with tcp reset\n"
        "    $ip daddr %s iifgroup @ours reject\n"
        "    meta mark & 0xff000000 == 0x%x meta mark set 0\n"
        "    iifgroup vmap @asking\n" TO_HOST "  }\n"
        "  chain unmark_out { type filter hook output priority -99; policy accept;\n"
        "    meta mark & 0xff000000 == 0x%x meta mark set 0\n"
        "%s"
        "  }\n",
        if_clustered(own, back), *if_clustered(own, "x") ? "established,untracked" : "established",
        NET__GROUP_BASE, if_clustered(own, entry), vips, vips, MARK, MARK,
        if_clustered(own, for_tasks));
}

static void put_shared_sets(struct buf *out, const struct net_own *own) {
    buf_puts(out, shared_sets);
    buf_puts(out, if_clustered(own, far_sets));
}

void net__rules_write_fallback_table(struct buf *out, const struct net_config *cfg,
                                     const struct net_own *own) {
    char vips[SUBNET_MAX];
    format_vip_pool(cfg, vips);
    size_t start = out->len;
    buf_puts(out, "table inet " HOLD " { flags owner; }\n"
                  "delete table inet " HOLD "\n"
                  "table inet " HOLD " { flags owner;\n");
    put_shared_sets(out, own);
    write_antispoof_chains(out, cfg, own, &hold_judge);
    /* Omits the large set of published ports, since this table is alone only until the other is
     * restored. */
    write_forward_chain(out, cfg, own,
                        &(struct passage){"filter + 10", "", "", "    accept\n", silent,
                                          if_clustered(own, no_machines)});
    write_host_access_chain(out, cfg, own, silent);
    /* A VIP gets here only while the other table is missing. Drop it, so that a retransmission
     * succeeds later. */
    buf_printf(out,
               "  chain after_dnat { type filter hook prerouting priority -98; policy accept;\n"
               "    meta iifgroup & 0xffff0000 != 0x4f520000 accept\n"
               "    ct state established accept\n" NO_ERRORS_OF_OTHERS
               "    ct state related accept\n"
               "    $ip daddr %s iifgroup @ours drop\n" TO_HOST "  }\n",
               vips);
    buf_puts(out,
             "  chain nat_pre { type nat hook prerouting priority dstnat; policy accept;\n  }\n"
             "  chain nat_in { type nat hook input priority 100; policy accept;\n  }\n"
             "  chain nat_out { type nat hook output priority -100; policy accept;\n  }\n"
             "  chain nat_post { type nat hook postrouting priority srcnat; policy accept;\n  }\n"
             "}\n");
    rules_expand_families(out, start, cfg->ipv6);
}

/* Runs after all other `input` chains; see reinject.h. A reinjected packet whose port is no longer
 * published must not loop. */
void net__rules_write_reinject_table(struct buf *out, bool v6) {
    const char *family = v6 ? "ip6" : "ip";
    buf_printf(out,
               "table %s " TABLE "\n"
               "delete table %s " TABLE "\n"
               "table %s " TABLE " {\n"
               "  chain admit { type filter hook input priority 300; policy accept;\n"
               "    meta mark != 0x%x accept\n"
               "    iifname != \"" REINJECT_IN "\" dup to %s\n"
               "    drop\n"
               "  }\n"
               "}\n",
               family, family, family, REINJECT_MARK, v6 ? REINJECT_HOP6 : REINJECT_HOP);
}

void net__rules_write_main_table(struct buf *out, const struct net_config *cfg,
                                 const struct net_own *own) {
    char vips[SUBNET_MAX];
    format_vip_pool(cfg, vips);
    size_t start = out->len;
    buf_puts(out, "table inet " TABLE "\n"
                  "delete table inet " TABLE "\n"
                  "table inet " TABLE " {\n");
    put_shared_sets(out, own);
    buf_puts(out, maps);
    buf_puts(out, if_clustered(own, far_maps));
    write_antispoof_chains(out, cfg, own, &own_judge);
    write_syn_timeout_chain(out, cfg);
    write_closed_tcp_timeout_chain(out, cfg);
    write_dns_timeout_chain(out, cfg);
    write_nat_chains(out, cfg, own, vips);
    write_host_access_chain(out, cfg, own, refusal);
    write_after_dnat_chains(out, own, vips);
    buf_printf(
        out,
        "  chain over {\n    update @crowded { meta mark timeout 2m } meta mark set 0\n%s  }\n",
        refusal);
    write_forward_chain(out, cfg, own,
                        &(struct passage){"filter", if_clustered(own, clamp_mss), counted,
                                          to_published, refusal, if_clustered(own, to_machines)});
    buf_puts(out, if_clustered(own, frames_out));
    buf_puts(out, "}\n");
    rules_expand_families(out, start, cfg->ipv6);
    if (*if_clustered(own, "x")) {
        buf_puts(out, "add element inet " TABLE " ours { " OVERLAY " }\n"
                      "add element inet " HOLD " ours { " OVERLAY " }\n");
    }
}
