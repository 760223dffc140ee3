// SPDX-License-Identifier: Apache-2.0
#include "watch.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netconf.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>

#include "devices.h"
#include "iproute.h"
#include "ipv6_routes.h"
#include "overlay.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "reinject.h"

enum { RECEIVE_BYTES = 8 << 20, READ_BYTES = 256 * 1024 };

static struct mnl_socket *subscribe(int bus, const int *groups, size_t n, int *ret_errno) {
    struct mnl_socket *s = mnl_socket_open2(bus, SOCK_CLOEXEC | SOCK_NONBLOCK);
    bool ok = s && mnl_socket_bind(s, 0, MNL_SOCKET_AUTOPID) == 0;
    for (size_t i = 0; ok && i < n; i++) {
        int group = groups[i];
        ok = mnl_socket_setsockopt(s, NETLINK_ADD_MEMBERSHIP, &group, sizeof group) == 0;
    }
    *ret_errno = -errno;
    if (!ok) {
        if (s) mnl_socket_close(s);
        return NULL;
    }
    int size = RECEIVE_BYTES; /* 20,000 messages in one commit are possible */
    if (setsockopt(mnl_socket_get_fd(s), SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof size) < 0)
        (void) setsockopt(mnl_socket_get_fd(s), SOL_SOCKET, SO_RCVBUF, &size, sizeof size);
    return s;
}

int watch_open(struct watch *w, struct err *err) {
    static const int nft_groups[] = {NFNLGRP_NFTABLES};
    static const int rt_groups[] = {RTNLGRP_LINK,      RTNLGRP_IPV4_IFADDR,  RTNLGRP_IPV4_ROUTE,
                                    RTNLGRP_IPV4_RULE, RTNLGRP_IPV4_NETCONF, RTNLGRP_IPV6_ROUTE,
                                    RTNLGRP_IPV6_RULE, RTNLGRP_IPV6_IFADDR,  RTNLGRP_IPV6_NETCONF};
    *w = (struct watch){0};
    int r = 0;
    w->nft = subscribe(NETLINK_NETFILTER, nft_groups, array_len(nft_groups), &r);
    if (!w->nft) return err_set(err, r, "cannot listen to changes of nftables");
    w->rt = subscribe(NETLINK_ROUTE, rt_groups, array_len(rt_groups), &r);
    if (!w->rt) {
        watch_close(w);
        return err_set(err, r, "cannot listen to changes of links");
    }
    r = netlink_open(&w->ask, NETLINK_NETFILTER, err);
    if (r < 0) watch_close(w);
    return r;
}

void watch_close(struct watch *w) {
    if (w->nft) mnl_socket_close(w->nft);
    if (w->rt) mnl_socket_close(w->rt);
    w->nft = w->rt = NULL;
    netlink_close(&w->ask);
}

void watch_own_commit(struct watch *w) {
    w->own_unseen++;
}

/* --- nf_tables --- */

static void generation(struct watch *w, const struct nlmsghdr *h, struct watch_events *ev) {
    const struct nlattr *a;
    uint32_t pid = 0, gen = 0;
    char name[32] = "";
    netlink_attrs(a, h, sizeof(struct nfgenmsg)) {
        uint16_t type = mnl_attr_get_type(a);
        if (type == NFTA_GEN_ID && netlink_u32(a, &gen)) w->generation = ntohl(gen);
        if (type == NFTA_GEN_PROC_PID) (void) netlink_u32(a, &pid);
        if (type == NFTA_GEN_PROC_NAME) (void) netlink_text(a, name, sizeof name);
    }
    bool own = w->own_port != 0 && h->nlmsg_pid == w->own_port;
    if (own && w->own_unseen > 0) w->own_unseen--;
    if (w->touched) {
        ev->tables = true;
        snprintf(ev->who, sizeof ev->who, "%s (pid %u)", name, ntohl(pid));
    }
    if (w->others) ev->others = true;
    w->touched = w->others = false;
}

/* Of sets only the elements change often, and they stop nobody whom a rule does not stop. */
static bool changes_rules(const struct nlmsghdr *h) {
    switch (h->nlmsg_type & 0xff) {
    case NFT_MSG_NEWCHAIN:
    case NFT_MSG_DELCHAIN:
    case NFT_MSG_NEWRULE:
    case NFT_MSG_DELRULE:
        return true;
    default:
        return false;
    }
}

/* NFTA_*_TABLE is attribute 1 in every message, with the table's name. */
static void about_table(struct watch *w, const struct nlmsghdr *h) {
    const struct nlattr *a;
    char table[32] = "";
    uint32_t owner = 0;
    netlink_attrs(a, h, sizeof(struct nfgenmsg)) {
        uint16_t type = mnl_attr_get_type(a);
        if (type == NFTA_TABLE_NAME && !netlink_text(a, table, sizeof table)) return;
        if (type == NFTA_TABLE_OWNER && (h->nlmsg_type & 0xff) == NFT_MSG_NEWTABLE)
            (void) netlink_u32(a, &owner);
    }
    /* Only the socket that owns a table is named as its owner: that is how we learn our own port.
     */
    if (str_eq(table, "orlop_hold") && owner != 0) w->own_port = ntohl(owner);
    if (str_eq(table, "orlop") && h->nlmsg_pid != w->own_port) w->touched = true;
    if (!str_starts(table, "orlop") && changes_rules(h)) w->others = true;
}

void watch__nft_message(struct watch *w, const struct nlmsghdr *h, struct watch_events *ev) {
    if (h->nlmsg_type >> 8 != NFNL_SUBSYS_NFTABLES) return;
    if (mnl_nlmsg_get_payload_len(h) < sizeof(struct nfgenmsg)) return;
    if ((h->nlmsg_type & 0xff) == NFT_MSG_NEWGEN) {
        generation(w, h, ev);
    } else {
        about_table(w, h);
    }
}

static int read_generation(const struct nlmsghdr *h, void *arg) {
    const struct nlattr *a;
    uint32_t *ret = arg, gen;
    if (mnl_nlmsg_get_payload_len(h) < sizeof(struct nfgenmsg)) return 0;
    netlink_attrs(a, h, sizeof(struct nfgenmsg)) {
        if (mnl_attr_get_type(a) == NFTA_GEN_ID && netlink_u32(a, &gen)) *ret = ntohl(gen);
    }
    return 0;
}

/* Messages were lost. If the generation has moved by just our own commits, nothing of value was. */
static void lost(struct watch *w, struct watch_events *ev) {
    alignas(struct nlmsghdr) char buf[256];
    struct nfgenmsg *g;
    uint32_t now = 0;
    struct nlmsghdr *h =
        netlink_begin(buf, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETGEN, 0, sizeof *g, &g);
    int r = netlink_get(&w->ask, h, read_generation, &now);
    if (r < 0 || now - w->generation != w->own_unseen) ev->tables = ev->others = true;
    w->generation = now;
    w->own_unseen = 0;
    w->touched = w->others = false;
}

/* --- rtnetlink --- */

static void note_link(struct watch_events *ev, uint32_t index, enum fastpath_link kind) {
    if (ev->n_new_links < WATCH_LINKS) {
        ev->new_links[ev->n_new_links].index = index;
        ev->new_links[ev->n_new_links].kind = kind;
    }
    if (ev->n_new_links <= WATCH_LINKS) ev->n_new_links++;
}

static void note_lost_link(struct watch_events *ev, const struct netlink_link *l) {
    struct net_lost_links *lost = &ev->lost;
    ev->links = true;
    if (lost->n == NET_LOST_LINKS_MAX) {
        lost->incomplete = true;
        return;
    }
    lost->v[lost->n].network = l->group;
    memcpy(lost->v[lost->n++].name, l->name, NET_IFNAME_MAX);
}

/* True for the notifications that result from creating or removing a network's own gateway. */
static bool is_gateway_as_wanted(const struct watch *w, const struct nlmsghdr *h,
                                 const struct netlink_link *l) {
    if (!w->has_gateway || !ifname_is_gateway(l->name) ||
        l->group != (NET__GROUP_BASE | ifname_gateway_number(l->name)))
        return false;
    bool works = h->nlmsg_type == RTM_NEWLINK && l->up;
    return works == w->has_gateway(w->arg, l->group);
}

static void about_link(const struct watch *w, const struct nlmsghdr *h, struct watch_events *ev) {
    struct netlink_link l;
    if (netlink_parse_link(h, &l) < 0 || is_gateway_as_wanted(w, h, &l)) return;
    bool ours = (l.group & 0xffff0000) == NET__GROUP_BASE;
    if ((str_eq(l.name, OVERLAY_DEVICE) || str_eq(l.name, WIREGUARD_DEVICE)) &&
        (h->nlmsg_type == RTM_DELLINK || !l.up))
        ev->overlay = true;
    if (ifname_is_gateway(l.name) || reinject_is_device(l.name) ||
        (ours && str_eq(l.kind, "bridge")))
        ev->devices = true;
    if (!str_starts(l.name, "ol") && h->nlmsg_type == RTM_NEWLINK) ev->host_links = true;
    if (!ours || !ifname_is_task_link(l.name)) return;
    if (h->nlmsg_type == RTM_DELLINK) note_lost_link(ev, &l);
    if (h->nlmsg_type == RTM_DELLINK || fastpath_classify_link(&l))
        note_link(ev, l.index, h->nlmsg_type == RTM_DELLINK ? 0 : fastpath_classify_link(&l));
}

static void about_route(const struct nlmsghdr *h, uint32_t own_port, struct watch_events *ev) {
    if (mnl_nlmsg_get_payload_len(h) < sizeof(struct rtmsg)) return;
    const struct rtmsg *rt = mnl_nlmsg_get_payload(h);
    if (rt->rtm_protocol == OVERLAY_PROTOCOL && h->nlmsg_pid != own_port) ev->overlay = true;
    if (rt->rtm_family != AF_INET || (own_port && h->nlmsg_pid == own_port)) return;
    if (rt->rtm_table != RT_TABLE_MAIN || rt->rtm_protocol == OVERLAY_PROTOCOL) return;
    if (rt->rtm_protocol == IPROUTE_PROTOCOL || rt->rtm_dst_len == 32) ev->devices = true;
}

/* Of the host itself, to where addresses of ours are: it decides what tasks may reach there, and which
 * routes of ours would take something from it. One address is a task's, or leads there anyway. */
static void about_hosts_route(const struct watch *w, const struct nlmsghdr *h,
                              struct watch_events *ev) {
    const struct nlattr *a;
    uint32_t subnet = 0;
    if (!w->concerns || mnl_nlmsg_get_payload_len(h) < netlink_align(sizeof(struct rtmsg))) return;
    const struct rtmsg *rt = mnl_nlmsg_get_payload(h);
    if (rt->rtm_family != AF_INET || rt->rtm_dst_len > 31 || rt->rtm_protocol == OVERLAY_PROTOCOL ||
        rt->rtm_protocol == IPROUTE_PROTOCOL)
        return;
    netlink_attrs(a, h, sizeof *rt) {
        if (mnl_attr_get_type(a) == RTA_DST && !netlink_u32(a, &subnet)) return;
    }
    if (w->concerns(w->arg, ntohl(subnet), rt->rtm_dst_len)) ev->devices = ev->routes = true;
}

/* A forwarding switch went off, or the host became a router (index -1 = all). A new device is
 * announced with all its switches, its forwarding off by default: that is nobody's change. */
static void about_switch(const struct nlmsghdr *h, struct watch_events *ev) {
    if (mnl_nlmsg_get_payload_len(h) < netlink_align(sizeof(struct netconfmsg))) return;
    const struct nlattr *a;
    uint32_t index = 0, forwarding = 0;
    bool found = false, is_new = false;
    netlink_attrs(a, h, netlink_align(sizeof(struct netconfmsg))) {
        uint16_t type = mnl_attr_get_type(a);
        if (type == NETCONFA_IFINDEX) (void) netlink_u32(a, &index);
        if (type == NETCONFA_FORWARDING) found = netlink_u32(a, &forwarding);
        if (type == NETCONFA_RP_FILTER) is_new = true;
    }
    if (is_new) return; /* an uplink's address follows, and is looked at */
    if (found && (forwarding == 0 || index == (uint32_t) NETCONFA_IFINDEX_ALL)) ev->devices = true;
}

static bool is_global_setting(const struct nlmsghdr *h) {
    const struct nlattr *a;
    uint32_t index = 0;
    netlink_attrs(a, h, sizeof(struct netconfmsg)) {
        if (mnl_attr_get_type(a) == NETCONFA_IFINDEX) (void) netlink_u32(a, &index);
    }
    return index == (uint32_t) NETCONFA_IFINDEX_ALL || index == (uint32_t) NETCONFA_IFINDEX_DEFAULT;
}

/* Returns true if the message needs no further handling. Each task's link announces its settings, and the kernel
 * (port 0) announces the deletion of its routes: neither may cause a repair. */
static bool about_ipv6(const struct watch *w, const struct nlmsghdr *h, struct watch_events *ev) {
    const struct rtmsg *route = mnl_nlmsg_get_payload(h);
    const struct ifaddrmsg *address = mnl_nlmsg_get_payload(h);
    if (mnl_nlmsg_get_payload_len(h) < sizeof *route || route->rtm_family != AF_INET6) return false;
    switch (h->nlmsg_type) {
    case RTM_NEWADDR:
    case RTM_DELADDR:
        if (address->ifa_scope == RT_SCOPE_LINK) return true;
        ev->routes = true;
        if (w->dual_stack && h->nlmsg_type == RTM_DELADDR) ev->devices = ev->overlay = true;
        return true;
    case RTM_NEWNETCONF:
        if (w->dual_stack && is_global_setting(h)) ev->devices = true;
        return true;
    case RTM_DELROUTE:
        if (w->dual_stack && h->nlmsg_pid && h->nlmsg_pid != w->route_port &&
            (route->rtm_protocol == IPV6_ROUTE_PROTOCOL || route->rtm_dst_len == 128))
            ev->devices = true;
        return false;
    default:
        return false;
    }
}

void watch__rt_message(const struct watch *w, const struct nlmsghdr *h, struct watch_events *ev) {
    if (about_ipv6(w, h, ev)) return;
    switch (h->nlmsg_type) {
    case RTM_NEWLINK:
    case RTM_DELLINK:
        about_link(w, h, ev);
        break;
    case RTM_DELADDR: /* its routes have gone with it, and nobody tells; but of a gateway's there are none */
        if (h->nlmsg_pid != w->route_port) ev->devices = ev->overlay = ev->routes = true;
        break;
    case RTM_NEWADDR: /* task links have no address on this side: gateways and uplinks only */
        if (h->nlmsg_pid != w->route_port) ev->devices = ev->routes = true;
        break;
    case RTM_NEWROUTE:
        about_hosts_route(w, h, ev);
        break;
    case RTM_DELROUTE:
        about_route(h, w->route_port, ev);
        about_hosts_route(w, h, ev);
        break;
    case RTM_DELRULE:
        if (h->nlmsg_pid != w->route_port) ev->overlay = true;
        break;
    case RTM_NEWNETCONF:
        about_switch(h, ev);
        break;
    default:
        break;
    }
}

/* --- reading --- */

/* Bytes read, 0 = nothing more, negative errno. */
static ssize_t read_some(struct mnl_socket *s, char *buf, size_t size) {
    ssize_t n = recv(mnl_socket_get_fd(s), buf, size, MSG_DONTWAIT);
    if (n >= 0) return n;
    return errno == EAGAIN ? 0 : -errno;
}

static void drain_nft(struct watch *w, char *buf, struct watch_events *ev) {
    for (;;) {
        ssize_t n = read_some(w->nft, buf, READ_BYTES);
        if (n == 0) return;
        if (n == -EINTR) continue;
        if (n < 0) {
            lost(w, ev);
            if (n != -ENOBUFS) return;
            continue;
        }
        int left = (int) n;
        for (const struct nlmsghdr *h = (void *) buf; netlink_ok(h, left);
             h = mnl_nlmsg_next(h, &left))
            watch__nft_message(w, h, ev);
    }
}

static void drain_rt(struct watch *w, char *buf, struct watch_events *ev) {
    for (;;) {
        ssize_t n = read_some(w->rt, buf, READ_BYTES);
        if (n == 0) return;
        if (n == -EINTR) continue;
        if (n < 0) {
            ev->devices = ev->overlay = ev->links = ev->lost.incomplete = true;
            ev->n_new_links = WATCH_LINKS + 1;
            if (n != -ENOBUFS) return;
            continue;
        }
        int left = (int) n;
        for (const struct nlmsghdr *h = (void *) buf; netlink_ok(h, left);
             h = mnl_nlmsg_next(h, &left))
            watch__rt_message(w, h, ev);
    }
}

void watch_drain(struct watch *w, struct watch_events *ret) {
    static alignas(struct nlmsghdr) char buf[READ_BYTES]; /* [loop] only */
    drain_nft(w, buf, ret);
    drain_rt(w, buf, ret);
}
