// SPDX-License-Identifier: Apache-2.0
/* The static chains of both tables. Rules in far() apply only with several nodes. rules_family.h explains the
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

static void vip_pool(const struct net_config *cfg, char ret[static SUBNET_MAX]) {
    char ip[STR_IPV4_MAX];
    snprintf(ret, SUBNET_MAX, "${%s/%u|" IPV6_VIP_POOL "}", str_from_ipv4(cfg->vip_pool, ip),
             cfg->vip_pool_prefix & 63);
}

/* Is an address of a packet one of our networks'? It is in the same network as itself. Only new
 * connections get as far as a rule that asks this. */
#define SOURCE_IS_OURS "$ip saddr . $ip saddr @samenet$6"
#define TARGET_IS_OURS "$ip daddr . $ip daddr @samenet$6"

#define OVERLAY "0x4f52ffff"
#define SEALED "0x4f52fffe"
#define ADMITTED "0x4f520000" /* of REINJECT_IN */
#define PORT "7671"
#define OWN_PORTS "7671-7672"
#define BLOCK_MASK "${255.255.255.240|ffff:ffff:ffff:ffff:ffff:ffff:ffff:fff0}"
_Static_assert(NET__GROUP_OVERLAY == 0x4f52ffff && NET__GROUP_SEALED == 0x4f52fffe, "as the texts");
_Static_assert(NET__GROUP_BASE == 0x4f520000 && NET__BLOCK == 28, "as the texts");
_Static_assert(DEFAULT_OVERLAY_PORT == 7671 && DEFAULT_WIREGUARD_PORT == 7672, "as the texts");

/* `ip daddr 127.0.0.0/8` and `169.254.0.0/16`, where IPv6 has been dropped already: nft would ask for the
 * family each time. */
#define TO_LOOPBACK "@nh,128,8 127"
#define TO_METADATA "@nh,128,16 0xa9fe"

/* A task's link takes longer packets than the way to another machine: TCP is told at its beginning,
 * the rest by ICMP. Nothing has to be changed for tasks that were there before the other machines. */
static const char fit[] =
    "    oifgroup " OVERLAY " tcp flags syn tcp option maxseg size set rt mtu\n";

/* Our frames are not tracked: what is inside is. Any user could write one by a socket, and WireGuard would seal it. But
 * the frames around what he sends to a task belong to his socket, too: they inherit a priority that he cannot set. */
#define FOR_A_TASK "4e52:0"
static const char for_tasks[] =
    "    oifgroup " OVERLAY " meta skuid != 0 meta priority set " FOR_A_TASK "\n"
    "    ct status dnat meta skuid != 0 " TARGET_IS_OURS " meta priority set " FOR_A_TASK "\n";
static const char frames_out[] =
    "  chain frames_out { type filter hook output priority raw; policy accept;\n"
    "    udp dport " PORT " notrack meta skuid != 0 meta priority != " FOR_A_TASK " drop\n"
    "  }\n";

/* RULES where there are other machines, nothing on one that is alone. */
static const char *far(const struct net_own *own, const char *rules) {
    return own && own->number ? rules : "";
}

static const char *if_ipv6(const struct net_config *cfg, const char *rules) {
    return cfg->ipv6 ? rules : "";
}

/* Link-local and multicast addresses. Neighbours are static, so this excludes router advertisements and redirects
 * at no loss. A routing header would hide the real destination from the rules. */
#define ONLY_ROUTABLE_IPV6                                                                         \
    "    ip6 saddr fe00::/7 drop\n    ip6 daddr fe00::/7 drop\n    meta nfproto ipv6 exthdr rt "   \
    "exists drop\n"
#define NO_IPV6 "    meta nfproto ipv6 drop\n"

/* Behind the headers of UDP and VXLAN, and who a frame is for: who it says that it is from. A machine has one
 * such name, so that what is inside can be judged by it. */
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

/* Both tables judge where a packet says that it comes from, each for the time when the other is
 * missing. The first one, `orlop_hold`, marks what it has judged, and the second believes it: the
 * question is the dearest of all, and every packet meets it. */
struct judge {
    const char *priority, *first, *last;
    const char *good;  /* ends a rule that has judged */
    const char *zones; /* see guard_far */
};
#define JUDGED "0x4e800000"
static const struct judge hold_judge = {"raw", "", "    meta mark set " JUDGED "\n",
                                        "meta mark set " JUDGED " accept", ""};
static const struct judge own_judge = {
    "raw + 1", "    meta mark " JUDGED " meta mark set 0 accept\n", "", "accept",
    "    ct original zone set ether saddr map @zone\n"};

/* Frames of strangers are dropped, and those of other machines not tracked: what is inside is. They
 * come to our own address, which is cheaper to compare than to look for among the local ones. */
static void frames_in(struct buf *out, const struct net_own *own) {
    char ip[HOST_IP_MAX];
    const char *six = host_is_v6(&own->address) ? "6" : "";
    buf_printf(out,
               "    udp dport " PORT " ip%s daddr %s ip%s saddr . " INNER_SENDER " vmap @peers%s\n"
               "    udp dport " PORT " fib daddr type local drop\n",
               six, host_from_ip(&own->address, ip), six, six);
}

/* What says that it comes from a task comes from the machine where that lives: each speaks for its own. Others
 * are clients of published ports: one may have the same port of his own in use with two machines whose
 * connections end at one task of ours, so each machine has a zone, and the task sees two ports. */
static void guard_far(struct buf *out, const struct net_config *cfg, const struct net_own *own,
                      const struct judge *j) {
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
    frames_in(out, own);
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

/* Dropping what may never pass, before anything remembers it: this sees every packet, hence the
 * link group by its bits and not by a set. 
 * The source of each packet is judged, not only of the first: a forged one could end a neighbour's
 * connection. */
static void guard(struct buf *out, const struct net_config *cfg, const struct net_own *own,
                  const struct judge *j) {
    static const char doors[] = "    iifgroup vmap { " OVERLAY " : goto frame, " SEALED
                                " : goto unsealed, " ADMITTED " : goto admitted }\n";
    bool others = own && own->number;
    if (others) guard_far(out, cfg, own, j);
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
               others ? doors
               : own  ? "    iifgroup " ADMITTED " goto admitted\n"
                      : "    iifgroup " ADMITTED " goto admitted\n"
                        "    iifgroup { " OVERLAY ", " SEALED " } accept\n",
               cfg->ipv6 ? "    meta nfproto ipv6 goto inside6\n" : NO_IPV6, j->last, j->priority,
               j->first, NET__GROUP_BASE);
    if (others) frames_in(out, own);
    /* The name server knows its asker by the source, which a neighbour of the host can forge. */
    buf_puts(out, "    udp dport 53 iifname != \"lo\" ip saddr . ip daddr @samenet drop\n"
                  "    ip daddr 127.0.0.0/8 iifname != \"lo\" drop\n"
                  "  }\n");
}

/* Out of the node. What nobody has of the pool would leave by the default route: it is refused, but where
 * the host has a route of its own. */
static void leave(struct buf *out, const struct net_config *cfg) {
    static const char leaving[] = "    iifgroup @ours iifgroup != @internal oifgroup != @ours";
    /* What clouds tell each machine, with its keys, and not at a link-local address: of Alibaba, of Azure. */
    static const char clouds[] = "    iifgroup @tenants oifgroup != @ours ip daddr "
                                 "{ 100.100.100.200, 168.63.129.16 } drop\n";
    /* The metadata services of AWS, Google, Oracle, Akamai and Scaleway, and 169.254.0.0/16 through NAT64. For tenants
     * also the private IPv4 ranges, which have the other nodes, and `clouds`. */
    static const char ipv6[] =
        "    iifgroup @ours oifgroup != @ours ip6 daddr { fd00:ec2::/32, fd20:ce::254, "
        "fd00:c1::a9fe:0/112, fd00:a9fe:a9fe::1, fd00:42::42, 64:ff9b::a9fe:0/112 } drop\n"
        "    iifgroup @tenants ip6 daddr { 64:ff9b::a00:0/104, 64:ff9b::6440:0/106, "
        "64:ff9b::ac10:0/108, 64:ff9b::c0a8:0/112, 64:ff9b::a83f:8110, 64:ff9b:1::/48 } drop\n";
    /* By any other protocol a tenant would be the node itself, as nat_post gives it no port of its own: the other end of
     * a tunnel would believe it, and send it what is for the node. */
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

/* What tasks send by these ports to a machine, their own or another, would be taken for what machines send each
 * other: a frame with whatever sender and target. */
#define NO_FRAMES "udp dport " OWN_PORTS " drop\n"

/* So would an answer to that port, which passes as established. The kernel there asks nothing from it, but its tasks
 * may leave by it, chosen or given by masquerading. */
#define NO_FRAMES_AS_ANSWERS "    udp sport " PORT " $ip saddr @machines$6 drop\n"

/* Conntrack does not know by which device a packet comes: a neighbour of the host who guesses one port would have a
 * part in what two tasks say to each other. TCP has its sequence numbers, and pays no look into a set. */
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

/* Who may pass through the host. What has been answered was judged when it began: first, for it is
 * nearly every packet. What conntrack cannot place would pass with the address of a task where the
 * other side knows a VIP, and be answered by a reset that ends the connection. */
struct passage {
    const char *priority, *first;
    const char *counted;   /* who is asked holds a connection, too */
    const char *published; /* where other machines may lead clients to */
    const char *refuse;
    const char *other_machines; /* what tenants may not ask of them */
};
static void through(struct buf *out, const struct net_config *cfg, const struct net_own *own,
                    const struct passage *t) {
    char vips[SUBNET_MAX];
    vip_pool(cfg, vips);
    /* To a published port, whose entry was another machine; or from one itself. None is a router for
     * others. Nobody is refused here: who was sent here too late, or while the sets are made anew, finds a
     * task when TCP repeats itself; a reset would be the client's. */
    if (*far(own, "x"))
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
               "%s"
               "    oifgroup @ours iifgroup @ours $ip saddr . $ip daddr @samenet$6 accept\n"
               "%s"
               "    iifgroup @ours ip saddr . meta oifgroup @crossok accept\n"
               "    iifgroup != @internal ct status dnat ct original $ip daddr != %s oifgroup != "
               "@internal accept\n",
               t->priority, t->first, cfg->no_ipv6_transit ? to_transit : "", t->counted,
               far(own, "    iifgroup " OVERLAY " goto from_far\n"), vips);
    buf_puts(out, far(own, "    iifgroup @ours oifgroup != @ours " NO_FRAMES));
    buf_puts(out, t->other_machines);
    leave(out, cfg);
    buf_printf(out, "%s  }\n", t->refuse);
}

/* What tasks may ask of the host itself: names of their own network's gateway; and, unless the
 * network is internal or a tenant's, the host's services, but not by another network's gateway
 * address. Asked before routing, where there is a chain anyway: each one more costs every packet of
 * the host. */
static void to_host(struct buf *out, const struct net_config *cfg, const struct net_own *own,
                    const char *refuse) {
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
        far(own, "    iifgroup " OVERLAY " drop\n    " NO_FRAMES));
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
/* Who asks from here was counted when he did: see vip_refused. */
static const char counted[] = "    iifgroup != @ours oifgroup vmap @asked\n"
                              "    iifgroup " OVERLAY " oifgroup vmap @asked\n";

/* And to names: a task's `dns` may be another task, which the task's own machine asks. */
static const char to_published[] = "    $ip daddr . meta l4proto . th dport @opens$6 accept\n"
                                   "    meta l4proto { tcp, udp } th dport 53 accept\n"
                                   "    drop\n";

/* Every machine answers on every published port, also for others' tasks. What a tenant asks of one is translated
 * here already: there a program of its own may have that port, and could not tell a tenant from this machine. Nothing
 * else of his gets there, so no port of mode host either. Machines say what addresses they have: what is here, or a
 * task's, is not theirs, and what may be a stranger's is only refused: who has the port would get his connections. */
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

/* A task of two networks, as in `cross`. Who asks a port of this machine whose task is on his own: his address must
 * not come back to him as another's. And a task that asks a published port of another network: there it is a client,
 * as this machine is. */
static void nat_far(struct buf *out, const struct net_own *own) {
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

/* Who was given a task that does not answer is given one again when TCP repeats itself, after a second: its
 * machine may be dead, and nobody knows yet. */
static void retry(struct buf *out, const struct net_config *cfg) {
    if (!cfg->no_timeouts)
        buf_puts(
            out,
            "  ct timeout unanswered { protocol tcp; l3proto ip; policy = { syn_sent : 1 }; }\n");
    buf_printf(out, "  chain retry {\n%s  }\n",
               cfg->no_timeouts ? "" : "    ct timeout set \"unanswered\"\n");
}

/* A tenant's connection that has ended counts no more, but would keep its place in the kernel's only table for two
 * minutes: some thousand a second would leave none for others. A connection has one set of timeouts, so those that were
 * led to a task have that of `retry` again. */
static void end_soon(struct buf *out, const struct net_config *cfg) {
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

/* Each question for a name is a connection, which would be remembered for half a minute: a program that asks 300 times
 * a second would have its tenant's share for that alone. */
static void ask_name(struct buf *out, const struct net_config *cfg) {
    if (!cfg->no_timeouts)
        buf_puts(out, "  ct timeout names { protocol udp; l3proto ip; policy = { unreplied : 5, "
                      "replied : 5 }; }\n");
    buf_printf(out, "  chain ask_name {\n%s    accept\n  }\n",
               cfg->no_timeouts ? "" : "    meta l4proto udp ct timeout set \"names\"\n");
}

static void nat(struct buf *out, const struct net_config *cfg, const struct net_own *own,
                const char *vips) {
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
               REINJECT_MARK, REINJECT_MARK, far(own, ask_machine), vips, far(own, ask_machines),
               far(own, "    iifgroup " OVERLAY " accept\n"), link_local);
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
    if (*far(own, "x")) nat_far(out, own);
    /* Who chose the port that he leaves by would speak as the host's program there, or as a published one, and get
     * what is sent to that. */
    buf_puts(out,
             "    iifgroup @tenants oifgroup != @ours meta l4proto { tcp, udp } " SOURCE_IS_OURS
             " masquerade to :32768-65535 fully-random\n"
             "    oifgroup != @ours oifname != \"lo\" " SOURCE_IS_OURS " masquerade\n"
             "  }\n");
}

/* A VIP that nothing serves is refused before routing, which has nowhere to send it. The reset is
 * not rate-limited as ICMP is. One that is served, and is seen here nevertheless, was between two
 * lookups when the tables were loaded anew, or has no place in its connection: dropped, because
 * what is sent again will do, and a refusal is for good. The same for a new connection to a task
 * whose link has just gone: the next try finds another task, or the link restored. A task whose
 * network has gone before it is nobody's, and would pass for a stranger that the host routes for. Then the marks
 * that chose the slots go. */
static void vip_refused(struct buf *out, const struct net_own *own, const char *vips) {
    /* An answer goes back by the machine that the question came from. */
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
        far(own, back), *far(own, "x") ? "established,untracked" : "established", NET__GROUP_BASE,
        far(own, entry), vips, vips, MARK, MARK, far(own, for_tasks));
}

static void shared(struct buf *out, const struct net_own *own) {
    buf_puts(out, shared_sets);
    buf_puts(out, far(own, far_sets));
}

void net__rules_hold(struct buf *out, const struct net_config *cfg, const struct net_own *own) {
    char vips[SUBNET_MAX];
    vip_pool(cfg, vips);
    size_t start = out->len;
    buf_puts(out, "table inet " HOLD " { flags owner; }\n"
                  "delete table inet " HOLD "\n"
                  "table inet " HOLD " { flags owner;\n");
    shared(out, own);
    guard(out, cfg, own, &hold_judge);
    /* Without the published ports, which are many: it is alone only until the other table is back. */
    through(
        out, cfg, own,
        &(struct passage){"filter + 10", "", "", "    accept\n", silent, far(own, no_machines)});
    to_host(out, cfg, own, silent);
    /* A VIP comes here only while the other table is missing: what is sent again finds it back. */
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

/* Behind everybody's `input` chains; see reinject.h. What comes back and is published no more must not
 * go round again. */
void net__rules_admit(struct buf *out, bool v6) {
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

void net__rules_chains(struct buf *out, const struct net_config *cfg, const struct net_own *own) {
    char vips[SUBNET_MAX];
    vip_pool(cfg, vips);
    size_t start = out->len;
    buf_puts(out, "table inet " TABLE "\n"
                  "delete table inet " TABLE "\n"
                  "table inet " TABLE " {\n");
    shared(out, own);
    buf_puts(out, maps);
    buf_puts(out, far(own, far_maps));
    guard(out, cfg, own, &own_judge);
    retry(out, cfg);
    end_soon(out, cfg);
    ask_name(out, cfg);
    nat(out, cfg, own, vips);
    to_host(out, cfg, own, refusal);
    vip_refused(out, own, vips);
    buf_printf(
        out,
        "  chain over {\n    update @crowded { meta mark timeout 2m } meta mark set 0\n%s  }\n",
        refusal);
    through(out, cfg, own,
            &(struct passage){"filter", far(own, fit), counted, to_published, refusal,
                              far(own, to_machines)});
    buf_puts(out, far(own, frames_out));
    buf_puts(out, "}\n");
    rules_expand_families(out, start, cfg->ipv6);
    if (*far(own, "x")) {
        buf_puts(out, "add element inet " TABLE " ours { " OVERLAY " }\n"
                      "add element inet " HOLD " ours { " OVERLAY " }\n");
    }
}
