// SPDX-License-Identifier: Apache-2.0
#include "ipv6_routes.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_addr.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>

#include "ifname.h"
#include "proto/base/str.h"
#include "proto/base/vec.h"
#include "reinject.h"

enum {
    TASK_METRIC = 1024, /* the kernel's default, as in attach.c */
    FORWARD_METRIC = 0x4f51,
    UNREACHABLE_METRIC = 0x4f52,
    REINJECT_NUMBER = 1, /* any number will do on that link */
};

struct route { /* compared as bytes: no padding */
    uint32_t table;
    uint32_t link; /* 0: unreachable */
    uint32_t via;  /* node number; 0: on the link */
    uint32_t mtu;  /* 0: the link's */
    struct cidr to;
    uint16_t protocol;
};

struct routes {
    struct route *v;
    size_t n, cap;
};

/* --- requests --- */

static void put_next_hop(struct nlmsghdr *h, uint16_t type, uint32_t number) {
    const uint32_t address[4] = {htonl(0xfe800000), 0, 0, htonl(number)};
    mnl_attr_put(h, type, sizeof address, address);
}

int ipv6_change_next_hop_neighbour(struct netlink *rt, bool add, uint32_t link, uint32_t number,
                                   const uint8_t mac[static 6]) {
    alignas(struct nlmsghdr) char buf[256];
    struct ndmsg *nd;
    struct nlmsghdr *h = netlink_begin(buf, add ? RTM_NEWNEIGH : RTM_DELNEIGH,
                                       add ? NLM_F_CREATE | NLM_F_REPLACE : 0, sizeof *nd, &nd);
    *nd = (struct ndmsg){
        .ndm_family = AF_INET6, .ndm_ifindex = (int) link, .ndm_state = NUD_PERMANENT};
    put_next_hop(h, NDA_DST, number);
    mnl_attr_put(h, NDA_LLADDR, 6, mac);
    return netlink_talk(rt, h);
}

int ipv6_add_address(struct netlink *rt, uint32_t link, const struct cidr *address) {
    alignas(struct nlmsghdr) char buf[256];
    struct ifaddrmsg *ifa;
    struct nlmsghdr *h =
        netlink_begin(buf, RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, sizeof *ifa, &ifa);
    *ifa = (struct ifaddrmsg){.ifa_family = AF_INET6, .ifa_prefixlen = 128, .ifa_index = link};
    mnl_attr_put(h, IFA_LOCAL, sizeof address->bytes, address->bytes);
    mnl_attr_put_u32(h, IFA_FLAGS, IFA_F_NODAD | IFA_F_NOPREFIXROUTE);
    return netlink_talk(rt, h);
}

static int change_route(struct netlink *rt, bool add, const struct route *r) {
    alignas(struct nlmsghdr) char buf[256];
    struct rtmsg *m;
    struct nlmsghdr *h = netlink_begin(buf, add ? RTM_NEWROUTE : RTM_DELROUTE,
                                       add ? NLM_F_CREATE | NLM_F_EXCL : 0, sizeof *m, &m);
    *m = (struct rtmsg){.rtm_family = AF_INET6,
                        .rtm_dst_len = r->to.prefix_len,
                        .rtm_protocol = (uint8_t) r->protocol,
                        .rtm_type = r->link ? RTN_UNICAST : RTN_UNREACHABLE};
    mnl_attr_put(h, RTA_DST, sizeof r->to.bytes, r->to.bytes);
    mnl_attr_put_u32(h, RTA_TABLE, r->table);
    mnl_attr_put_u32(h, RTA_PRIORITY,
                     r->via    ? FORWARD_METRIC
                     : r->link ? TASK_METRIC
                               : UNREACHABLE_METRIC);
    if (r->link) mnl_attr_put_u32(h, RTA_OIF, r->link);
    if (r->via) put_next_hop(h, RTA_GATEWAY, r->via);
    if (r->mtu) {
        struct nlattr *metrics = mnl_attr_nest_start(h, RTA_METRICS);
        mnl_attr_put_u32(h, RTAX_MTU, r->mtu);
        mnl_attr_put_u32(h, RTAX_LOCK, 1 << RTAX_MTU); /* forwarding ignores an unlocked MTU */
        mnl_attr_nest_end(h, metrics);
    }
    return netlink_talk(rt, h);
}

int ipv6_add_task_route(struct netlink *rt, uint32_t link, const struct cidr *address) {
    const struct route r = {
        .table = RT_TABLE_MAIN, .link = link, .to = *address, .protocol = RTPROT_STATIC};
    return change_route(rt, true, &r);
}

/* --- the kernel's routes --- */

static void parse_attribute(const struct nlattr *a, struct route *r) {
    const struct nlattr *metric;
    uint16_t type = mnl_attr_get_type(a);
    if (type == RTA_TABLE) (void) netlink_u32(a, &r->table);
    if (type == RTA_OIF) (void) netlink_u32(a, &r->link);
    if (type == RTA_METRICS) {
        netlink_nested(metric, a) {
            if (mnl_attr_get_type(metric) == RTAX_MTU) (void) netlink_u32(metric, &r->mtu);
        }
    }
    if (mnl_attr_get_payload_len(a) != sizeof r->to.bytes) return;
    const struct cidr address = cidr_of_ipv6(mnl_attr_get_payload(a));
    if (type == RTA_DST) r->to = address;
    if (type == RTA_GATEWAY) r->via = ipv6_low_bits(&address);
}

static bool parse_route(const struct nlmsghdr *h, struct route *ret) {
    const struct rtmsg *m = mnl_nlmsg_get_payload(h);
    const struct nlattr *a;
    if (mnl_nlmsg_get_payload_len(h) < sizeof *m || m->rtm_family != AF_INET6 ||
        m->rtm_dst_len > 128 || (m->rtm_flags & RTM_F_CLONED))
        return false;
    *ret = (struct route){.to.v6 = true, .protocol = m->rtm_protocol};
    netlink_attrs(a, h, sizeof *m) {
        parse_attribute(a, ret);
    }
    ret->to.prefix_len = m->rtm_dst_len;
    if (m->rtm_type == RTN_UNREACHABLE) ret->link = 0;
    return true;
}

static int list_routes(struct netlink *rt, netlink_each_cb each, void *arg) {
    return netlink_list_family(rt, AF_INET6, RTM_GETROUTE, sizeof(struct rtmsg), each, arg);
}

static int collect_orlop_route(const struct nlmsghdr *h, void *arg) {
    struct routes *found = arg;
    struct route r;
    return parse_route(h, &r) && r.protocol == IPV6_ROUTE_PROTOCOL ? vec_push(found, r) : 0;
}

struct conflict {
    const struct cidr *subnet;
    struct cidr found;
    char device[IF_NAMESIZE];
};

static int find_conflict(const struct nlmsghdr *h, void *arg) {
    struct conflict *c = arg;
    struct route r;
    if (c->found.v6 || !parse_route(h, &r) || !cidr_contains(c->subnet, &r.to)) return 0;
    if (r.link && if_indextoname(r.link, c->device) && !str_starts(c->device, "ol"))
        c->found = r.to;
    return 0;
}

int ipv6_check_subnet_unused(struct netlink *rt, const struct cidr *subnet, struct err *err) {
    struct conflict c = {.subnet = subnet};
    char ours[CIDR_TEXT_MAX], theirs[CIDR_TEXT_MAX];
    int r = list_routes(rt, find_conflict, &c);
    if (r < 0) return err_set(err, r, "cannot list the IPv6 routes");
    if (!c.found.v6) return 0;
    return err_say(err, -EADDRINUSE, "subnet %s is taken on this node: %s leads to %s",
                   cidr_text(subnet, ours), c.device, cidr_text(&c.found, theirs));
}

/* --- the desired routes --- */

struct plan {
    const struct net__state *state;
    uint32_t overlay, encrypted_mtu;
    struct routes routes;
    int error;
};

static void plan_route(struct plan *p, struct route r) {
    r.protocol = IPV6_ROUTE_PROTOCOL;
    if (vec_push(&p->routes, r) < 0) p->error = -ENOMEM;
}

static void plan_via_peer(struct plan *p, uint32_t table, const struct cidr *to, uint32_t number) {
    const struct net__peer *peer = net__state_peer(p->state, number);
    if (!peer) return;
    plan_route(p, (struct route){.table = table,
                                 .link = p->overlay,
                                 .via = number,
                                 .mtu = net__is_encrypted(peer) ? p->encrypted_mtu : 0,
                                 .to = *to});
}

static bool network_is_accepted(const struct net__state *s, const struct ipv6_map_network *dual) {
    const struct net__network *n = dual ? net__state_network(s, dual->id) : NULL;
    return n && !n->refused;
}

static void plan_overlay(struct plan *p) {
    static const struct cidr everything = {.v6 = true};
    const struct net__state *s = p->state;
    struct cidr to;
    for (size_t i = 0; i < s->n_peers; i++)
        plan_via_peer(p, OVERLAY_TABLE + s->peers[i].number, &everything, s->peers[i].number);
    for (size_t i = 0; i < s->n_remotes; i++)
        if (ipv6_map_subnet_to_ipv6(s->ipv6, s->remotes[i].subnet, s->remotes[i].prefix_len, &to))
            plan_via_peer(p, RT_TABLE_MAIN, &to, s->remotes[i].number);
    for (size_t i = 0; i < s->n_statics; i++)
        if (network_is_accepted(s, ipv6_map_network(s->ipv6, s->statics[i].address)) &&
            ipv6_map_to_ipv6(s->ipv6, s->statics[i].address, &to))
            plan_via_peer(p, RT_TABLE_MAIN, &to, s->statics[i].number);
}

static void plan_local_routes(struct plan *p, uint32_t reinject) {
    const struct ipv6_map *m = p->state->ipv6;
    struct route hop = {.table = RT_TABLE_MAIN, .link = reinject, .via = REINJECT_NUMBER};
    if (reinject && ipv6_parse(REINJECT_HOP6, &hop.to)) plan_route(p, hop);
    for (size_t i = 0; m && i < m->n_networks; i++)
        if (network_is_accepted(p->state, &m->networks[i]))
            plan_route(p, (struct route){.table = RT_TABLE_MAIN, .to = m->networks[i].v6.subnet});
}

static int compare_routes(const void *a, const void *b) {
    return memcmp(a, b, sizeof(struct route));
}

/* Adds or deletes the routes of A that B lacks. One failure does not stop the others. */
static int apply_route_difference(struct netlink *rt, bool add, const struct routes *a,
                                  struct routes *b) {
    int first = 0;
    if (b->n) qsort(b->v, b->n, sizeof *b->v, compare_routes);
    for (size_t i = 0; i < a->n; i++) {
        if (b->n && bsearch(&a->v[i], b->v, b->n, sizeof *b->v, compare_routes)) continue;
        int r = change_route(rt, add, &a->v[i]);
        if (first == 0 && r != (add ? -EEXIST : -ESRCH)) first = r;
    }
    return first;
}

int ipv6_routes_ensure(struct netlink *rt, const struct net__state *want, uint32_t encrypted_mtu,
                       struct err *err) {
    struct plan p = {
        .state = want, .overlay = ifname_index(OVERLAY_DEVICE), .encrypted_mtu = encrypted_mtu};
    struct routes found = {0};
    uint32_t reinject = ifname_index(REINJECT_OUT);
    plan_local_routes(&p, reinject);
    if (p.overlay) plan_overlay(&p);
    int r = p.error ? p.error : list_routes(rt, collect_orlop_route, &found);
    if (r == 0 && reinject)
        r = ipv6_change_next_hop_neighbour(rt, true, reinject, REINJECT_NUMBER, reinject_in_mac);
    if (r == 0) r = apply_route_difference(rt, false, &found, &p.routes);
    if (r == 0) r = apply_route_difference(rt, true, &p.routes, &found);
    mem_free(found.v);
    mem_free(p.routes.v);
    return r < 0 ? err_set(err, r, "cannot update the IPv6 routes") : 0;
}
