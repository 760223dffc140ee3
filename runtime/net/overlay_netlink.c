// SPDX-License-Identifier: Apache-2.0
#include "overlay_netlink.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fib_rules.h>
#include <linux/if_addr.h>
#include <linux/if_link.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>

#include "ifname.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"

enum {
    METRIC = 0x4f51,      /* a local task's route wins while both exist */
    ADDRESS = 0xa9fe4f53, /* a device needs an address to pass rp_filter; never used */
};

/* --- the device --- */

static void put_vxlan(struct nlmsghdr *h, const struct net_own *own) {
    struct nlattr *info = mnl_attr_nest_start(h, IFLA_LINKINFO);
    mnl_attr_put_strz(h, IFLA_INFO_KIND, "vxlan");
    struct nlattr *data = mnl_attr_nest_start(h, IFLA_INFO_DATA);
    mnl_attr_put_u32(h, IFLA_VXLAN_ID, OVERLAY_VNI);
    if (host_is_v6(&own->address))
        mnl_attr_put(h, IFLA_VXLAN_LOCAL6, sizeof own->address.v6, own->address.v6);
    else
        mnl_attr_put_u32(h, IFLA_VXLAN_LOCAL, htonl(own->address.v4));
    mnl_attr_put_u16(h, IFLA_VXLAN_PORT, htons(DEFAULT_OVERLAY_PORT));
    mnl_attr_put_u8(h, IFLA_VXLAN_LEARNING, 0);
    mnl_attr_nest_end(h, data);
    mnl_attr_nest_end(h, info);
}

int overlay__create_vxlan_device(struct netlink *rt, const struct net_own *own, uint32_t mtu) {
    alignas(struct nlmsghdr) char buf[512];
    struct ifinfomsg *ifi;
    uint8_t mac[6];
    struct nlmsghdr *h =
        netlink_begin(buf, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, sizeof *ifi, &ifi);
    overlay_mac(own->number, mac);
    /* Neighbours are static. Forged ARP requests could fill the kernel's global neighbour table. */
    ifi->ifi_flags = ifi->ifi_change = IFF_NOARP;
    mnl_attr_put_strz(h, IFLA_IFNAME, OVERLAY_DEVICE);
    mnl_attr_put_u32(h, IFLA_GROUP, NET__GROUP_OVERLAY);
    mnl_attr_put_u32(h, IFLA_MTU, mtu);
    mnl_attr_put(h, IFLA_ADDRESS, sizeof mac, mac);
    put_vxlan(h, own);
    return netlink_talk(rt, h);
}

static int set_link_up(struct netlink *rt, uint32_t link, uint32_t group, uint32_t mtu) {
    alignas(struct nlmsghdr) char buf[256];
    struct ifinfomsg *ifi;
    struct nlmsghdr *h = netlink_begin(buf, RTM_NEWLINK, 0, sizeof *ifi, &ifi);
    ifi->ifi_index = (int) link;
    ifi->ifi_flags = ifi->ifi_change = IFF_UP;
    mnl_attr_put_u32(h, IFLA_GROUP, group);
    mnl_attr_put_u32(h, IFLA_MTU, mtu);
    return netlink_talk(rt, h);
}

int overlay__add_address(struct netlink *rt, const char *name, uint32_t address) {
    int r = netlink_add_address(rt, ifname_index(name), address);
    return r == -EEXIST ? 0 : r;
}

static int set_sysctl(const char *family, const char *device, const char *name, const char *value) {
    char path[128];
    snprintf(path, sizeof path, "/proc/sys/net/%s/conf/%s/%s", family, device, name);
    return fd_write_file(AT_FDCWD, path, value);
}

/* Routing is asymmetric: clients of published ports arrive through the overlay, and peers through
 * WireGuard. The kernel uses the larger of the device's rp_filter and that of `all`, so loose mode
 * (2) is needed to override strict mode. The nftables rules drop packets with a forged local
 * source. */
static int set_sysctls(const char *device, bool v6) {
    auto_free char *all = NULL;
    int r = fd_read_file(AT_FDCWD, "/proc/sys/net/ipv4/conf/all/rp_filter", 16, &all, NULL);
    if (r >= 0) r = set_sysctl("ipv4", device, "rp_filter", all[0] == '0' ? "0" : "2");
    if (r == 0) r = set_sysctl("ipv4", device, "accept_local", "1");
    if (r == 0) r = set_sysctl("ipv4", device, "forwarding", "1");
    if (r < 0) return r;
    r = set_sysctl("ipv6", device, "disable_ipv6", v6 ? "0" : "1");
    return r == -ENOENT ? 0 : r; /* a host without IPv6 */
}

int overlay__configure_device(struct netlink *rt, const char *name, uint32_t group, uint32_t mtu,
                              bool v6) {
    uint32_t link = ifname_index(name);
    if (!link) return -ENODEV;
    int r = set_sysctls(name, v6);
    if (r == 0) r = set_link_up(rt, link, group, mtu);
    /* A device whose MTU was too small for IPv6 has only now got its IPv6 settings. */
    if (r == 0 && v6) r = set_sysctls(name, v6);
    return r == 0 ? overlay__add_address(rt, name, ADDRESS) : r;
}

static void parse_vxlan(const struct nlattr *info, struct overlay__device *d) {
    const struct nlattr *data, *a;
    netlink_nested(data, info) {
        if (mnl_attr_get_type(data) != IFLA_INFO_DATA) continue;
        netlink_nested(a, data) {
            uint16_t type = mnl_attr_get_type(a);
            if (type == IFLA_VXLAN_ID) (void) netlink_u32(a, &d->id);
            if (type == IFLA_VXLAN_LOCAL && netlink_u32(a, &d->local.v4))
                d->local.v4 = ntohl(d->local.v4);
            if (type == IFLA_VXLAN_LOCAL6 && mnl_attr_get_payload_len(a) == sizeof d->local.v6)
                memcpy(d->local.v6, mnl_attr_get_payload(a), sizeof d->local.v6);
            if (type == IFLA_VXLAN_PORT && mnl_attr_get_payload_len(a) == sizeof d->port)
                d->port = ntohs(mnl_attr_get_u16(a));
        }
    }
}

void overlay__parse_device(const struct nlmsghdr *h, struct overlay__device *ret) {
    struct netlink_link l;
    const struct nlattr *a;
    if (netlink_parse_link(h, &l) < 0 || !str_eq(l.name, OVERLAY_DEVICE)) return;
    *ret = (struct overlay__device){.index = l.index};
    netlink_attrs(a, h, sizeof(struct ifinfomsg)) {
        uint16_t type = mnl_attr_get_type(a);
        if (type == IFLA_MTU) (void) netlink_u32(a, &ret->mtu);
        if (type == IFLA_ADDRESS && mnl_attr_get_payload_len(a) == sizeof ret->mac)
            memcpy(ret->mac, mnl_attr_get_payload(a), sizeof ret->mac);
        if (type == IFLA_LINKINFO && str_eq(l.kind, "vxlan")) parse_vxlan(a, ret);
    }
}

static int on_device(const struct nlmsghdr *h, void *arg) {
    overlay__parse_device(h, arg);
    return 0;
}

int overlay__query_device(struct netlink *rt, struct overlay__device *ret) {
    alignas(struct nlmsghdr) char buf[256];
    struct ifinfomsg *ifi;
    struct nlmsghdr *h = netlink_begin(buf, RTM_GETLINK, 0, sizeof *ifi, &ifi);
    *ret = (struct overlay__device){0};
    mnl_attr_put_strz(h, IFLA_IFNAME, OVERLAY_DEVICE);
    int r = netlink_get(rt, h, on_device, ret);
    return r == -ENODEV ? 0 : r;
}

/* --- a peer --- */

static int neighbour(struct netlink *rt, bool add, uint8_t family, uint32_t link, uint32_t through,
                     const struct net__peer *p) {
    alignas(struct nlmsghdr) char buf[256];
    struct ndmsg *nd;
    uint8_t mac[6];
    struct nlmsghdr *h = netlink_begin(buf, add ? RTM_NEWNEIGH : RTM_DELNEIGH,
                                       add ? NLM_F_CREATE | NLM_F_REPLACE : 0, sizeof *nd, &nd);
    overlay_mac(p->number, mac);
    nd->ndm_family = family;
    nd->ndm_ifindex = (int) link;
    nd->ndm_state = NUD_PERMANENT;
    nd->ndm_flags = family == AF_BRIDGE ? NTF_SELF : 0;
    if (family == AF_INET)
        mnl_attr_put_u32(h, NDA_DST, htonl(p->hop));
    else if (host_is_v6(&p->address))
        mnl_attr_put(h, NDA_DST, sizeof p->address.v6, p->address.v6);
    else
        mnl_attr_put_u32(h, NDA_DST, htonl(p->address.v4));
    mnl_attr_put(h, NDA_LLADDR, sizeof mac, mac);
    if (through) mnl_attr_put_u32(h, NDA_IFINDEX, through);
    return netlink_talk(rt, h);
}

int overlay__change_fdb_entry(struct netlink *rt, bool add, uint32_t link, uint32_t through,
                              const struct net__peer *p) {
    return neighbour(rt, add, AF_BRIDGE, link, through, p);
}

int overlay__change_arp_entry(struct netlink *rt, bool add, uint32_t link,
                              const struct net__peer *p) {
    return neighbour(rt, add, AF_INET, link, 0, p);
}

/* --- routes --- */

int overlay__route(struct netlink *rt, bool add, uint32_t link, uint32_t source,
                   const struct overlay__route *r) {
    alignas(struct nlmsghdr) char buf[256];
    struct rtmsg *m;
    struct nlmsghdr *h = netlink_begin(buf, add ? RTM_NEWROUTE : RTM_DELROUTE,
                                       add ? NLM_F_CREATE | NLM_F_EXCL : 0, sizeof *m, &m);
    m->rtm_family = AF_INET;
    m->rtm_dst_len = (uint8_t) r->prefix_len;
    m->rtm_table = RT_TABLE_UNSPEC;
    m->rtm_protocol = OVERLAY_PROTOCOL;
    m->rtm_scope = RT_SCOPE_UNIVERSE;
    m->rtm_type = RTN_UNICAST;
    m->rtm_flags = RTNH_F_ONLINK;
    if (r->prefix_len) mnl_attr_put_u32(h, RTA_DST, htonl(r->subnet));
    mnl_attr_put_u32(h, RTA_TABLE, r->table);
    mnl_attr_put_u32(h, RTA_GATEWAY, htonl(r->via));
    mnl_attr_put_u32(h, RTA_OIF, link);
    mnl_attr_put_u32(h, RTA_PRIORITY, METRIC);
    if (add) mnl_attr_put_u32(h, RTA_PREFSRC, htonl(source));
    if (add && r->mtu) {
        struct nlattr *metrics = mnl_attr_nest_start(h, RTA_METRICS);
        mnl_attr_put_u32(h, RTAX_MTU, r->mtu);
        mnl_attr_put_u32(h, RTAX_LOCK, 1 << RTAX_MTU); /* the fast path sees only a locked MTU */
        mnl_attr_nest_end(h, metrics);
    }
    return netlink_talk(rt, h);
}

int overlay__parse_route(const struct nlmsghdr *h, struct overlay__route *ret) {
    struct netlink_route r;
    const struct nlattr *a, *metric;
    if (netlink_parse_route(h, &r) < 0 || r.protocol != OVERLAY_PROTOCOL) return -EBADMSG;
    struct overlay__route v = {.subnet = r.subnet, .prefix_len = r.prefix_len};
    netlink_attrs(a, h, sizeof(struct rtmsg)) {
        uint16_t type = mnl_attr_get_type(a);
        if (type == RTA_TABLE) (void) netlink_u32(a, &v.table);
        if (type == RTA_GATEWAY && netlink_u32(a, &v.via)) v.via = ntohl(v.via);
        if (type != RTA_METRICS) continue;
        netlink_nested(metric, a) {
            if (mnl_attr_get_type(metric) == RTAX_MTU) (void) netlink_u32(metric, &v.mtu);
        }
    }
    *ret = v;
    return 0;
}

/* --- rules --- */

/* Added to the priorities of IPv6 rules, so that they cannot skip the rule of wireguard.c. */
enum { IPV6_RULE_OFFSET = 5 };

int overlay__rule(struct netlink *rt, bool add, const struct overlay__rule *r) {
    alignas(struct nlmsghdr) char buf[256];
    struct fib_rule_hdr *f;
    struct nlmsghdr *h = netlink_begin(buf, add ? RTM_NEWRULE : RTM_DELRULE,
                                       add ? NLM_F_CREATE | NLM_F_EXCL : 0, sizeof *f, &f);
    uint32_t offset = r->v6 ? IPV6_RULE_OFFSET : 0;
    f->family = r->v6 ? AF_INET6 : AF_INET;
    f->action = r->action;
    f->flags = r->invert ? FIB_RULE_INVERT : 0;
    mnl_attr_put_u32(h, FRA_PRIORITY, r->place + offset);
    mnl_attr_put_u8(h, FRA_PROTOCOL, OVERLAY_PROTOCOL);
    if (r->local) mnl_attr_put_strz(h, FRA_IIFNAME, "lo");
    if (r->mask) mnl_attr_put_u32(h, FRA_FWMARK, r->mark);
    if (r->mask) mnl_attr_put_u32(h, FRA_FWMASK, r->mask);
    if (r->table) mnl_attr_put_u32(h, FRA_TABLE, r->table);
    if (r->target) mnl_attr_put_u32(h, FRA_GOTO, r->target + offset);
    return netlink_talk(rt, h);
}

int overlay__parse_rule(const struct nlmsghdr *h, struct overlay__rule *ret) {
    if (h->nlmsg_type != RTM_NEWRULE) return -EBADMSG;
    if (mnl_nlmsg_get_payload_len(h) < netlink_align(sizeof(struct fib_rule_hdr))) return -EBADMSG;
    const struct fib_rule_hdr *f = mnl_nlmsg_get_payload(h);
    struct overlay__rule v = {.action = f->action, .invert = (f->flags & FIB_RULE_INVERT) != 0};
    const struct nlattr *a;
    bool ours = false;
    netlink_attrs(a, h, sizeof *f) {
        uint16_t type = mnl_attr_get_type(a);
        if (type == FRA_PROTOCOL && mnl_attr_get_payload_len(a) == 1)
            ours = mnl_attr_get_u8(a) == OVERLAY_PROTOCOL;
        if (type == FRA_PRIORITY) (void) netlink_u32(a, &v.place);
        if (type == FRA_IIFNAME) v.local = true;
        if (type == FRA_FWMARK) (void) netlink_u32(a, &v.mark);
        if (type == FRA_FWMASK) (void) netlink_u32(a, &v.mask);
        if (type == FRA_TABLE && f->action == FR_ACT_TO_TBL) (void) netlink_u32(a, &v.table);
        if (type == FRA_GOTO) (void) netlink_u32(a, &v.target);
    }
    v.v6 = f->family == AF_INET6 && v.place >= OVERLAY_RULES + IPV6_RULE_OFFSET;
    if ((f->family != AF_INET && !v.v6) || !ours) return -EBADMSG;
    if (v.v6) v.place -= IPV6_RULE_OFFSET;
    if (v.v6 && v.target) v.target -= IPV6_RULE_OFFSET;
    *ret = v;
    return 0;
}
