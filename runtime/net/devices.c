// SPDX-License-Identifier: Apache-2.0
#include "devices.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_addr.h>
#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "ifname.h"
#include "iproute.h"
#include "ipv6_routes.h"
#include "link_remove.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/vec.h"
#include "proto/model/value.h"
#include "reinject.h"
#include "uplink.h"

enum { LINKS_MAX = 65536 };

struct snapshot { /* of the kernel */
    struct netlink_link *links;
    size_t n_links, cap_links;
    struct netlink_address *addresses, *neighbours;
    size_t n_addresses, cap_addresses, n_neighbours, cap_neighbours;
};

static int on_link(const struct nlmsghdr *h, void *arg) {
    struct snapshot *s = arg;
    int r = s->n_links < LINKS_MAX ? array_grow(&s->links, &s->cap_links, s->n_links + 1) : -E2BIG;
    if (r < 0) return r;
    if (netlink_parse_link(h, &s->links[s->n_links]) == 0) s->n_links++;
    return 0;
}

static int on_address(const struct nlmsghdr *h, void *arg) {
    struct snapshot *s = arg;
    int r = s->n_addresses < LINKS_MAX
                ? array_grow(&s->addresses, &s->cap_addresses, s->n_addresses + 1)
                : -E2BIG;
    if (r < 0) return r;
    if (netlink_parse_address(h, &s->addresses[s->n_addresses]) == 0) s->n_addresses++;
    return 0;
}

static int on_neighbour(const struct nlmsghdr *h, void *arg) {
    struct snapshot *s = arg;
    int r = s->n_neighbours < LINKS_MAX
                ? array_grow(&s->neighbours, &s->cap_neighbours, s->n_neighbours + 1)
                : -E2BIG;
    if (r < 0) return r;
    if (netlink_parse_neighbour(h, &s->neighbours[s->n_neighbours]) == 0) s->n_neighbours++;
    return 0;
}

static void snapshot_fini(struct snapshot *s) {
    mem_free(s->links);
    mem_free(s->addresses);
    mem_free(s->neighbours);
}

enum { SNAPSHOT_TRIES = 8 };

/* One list; taken again when it changed while it was read. */
static int take_list(struct devices *d, uint16_t type, size_t extra, netlink_each_cb each,
                     size_t *n, struct snapshot *s) {
    int r = -EINTR;
    for (int i = 0; r == -EINTR && i < SNAPSHOT_TRIES; i++) {
        alignas(struct nlmsghdr) char buf[256];
        unsigned char *family; /* the first member of every one of these headers */
        struct nlmsghdr *h = netlink_begin(buf, type, 0, extra, &family);
        if (type != RTM_GETLINK) *family = AF_INET;
        *n = 0;
        r = netlink_dump(&d->rt, h, each, s);
    }
    return r == -EINTR ? 0 : r; /* the change is announced: another round follows */
}

static int snapshot_take(struct devices *d, struct snapshot *s, struct err *err) {
    int r = take_list(d, RTM_GETLINK, sizeof(struct ifinfomsg), on_link, &s->n_links, s);
    if (r < 0) return err_set(err, r, "cannot list the links");
    r = take_list(d, RTM_GETADDR, sizeof(struct ifaddrmsg), on_address, &s->n_addresses, s);
    if (r < 0) return err_set(err, r, "cannot list the addresses");
    r = take_list(d, RTM_GETNEIGH, sizeof(struct ndmsg), on_neighbour, &s->n_neighbours, s);
    return r < 0 ? err_set(err, r, "cannot list the neighbours") : 0;
}

static const struct netlink_link *link_named(const struct snapshot *s, const char *name) {
    for (size_t i = 0; i < s->n_links; i++)
        if (str_eq(s->links[i].name, name)) return &s->links[i];
    return NULL;
}

static const struct netlink_link *link_indexed(const struct snapshot *s, uint32_t index) {
    for (size_t i = 0; i < s->n_links; i++)
        if (s->links[i].index == index) return &s->links[i];
    return NULL;
}

static void note(struct buf *log, const char *what, const char *name) {
    buf_printf(log, "%s%s %s", log->len ? "; " : "", what, name);
}

/* --- requests --- */

static int link_create(struct devices *d, const char *name, uint32_t group) {
    alignas(struct nlmsghdr) char buf[512];
    struct ifinfomsg *ifi;
    struct nlmsghdr *h =
        netlink_begin(buf, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, sizeof *ifi, &ifi);
    ifi->ifi_flags = ifi->ifi_change = IFF_UP;
    mnl_attr_put_strz(h, IFLA_IFNAME, name);
    mnl_attr_put_u32(h, IFLA_GROUP, group);
    struct nlattr *info = mnl_attr_nest_start(h, IFLA_LINKINFO);
    mnl_attr_put_strz(h, IFLA_INFO_KIND, "bridge");
    mnl_attr_nest_end(h, info);
    return netlink_talk(&d->rt, h);
}

static int link_set(struct devices *d, uint32_t index, uint32_t group) {
    alignas(struct nlmsghdr) char buf[256];
    struct ifinfomsg *ifi;
    struct nlmsghdr *h = netlink_begin(buf, RTM_NEWLINK, 0, sizeof *ifi, &ifi);
    ifi->ifi_index = (int) index;
    ifi->ifi_flags = ifi->ifi_change = IFF_UP;
    mnl_attr_put_u32(h, IFLA_GROUP, group);
    return netlink_talk(&d->rt, h);
}

/* All links of a group at once: one by one each waits for RCU, 20 to 30 ms. */
static int group_delete(struct devices *d, uint32_t group) {
    alignas(struct nlmsghdr) char buf[256];
    struct ifinfomsg *ifi;
    struct nlmsghdr *h = netlink_begin(buf, RTM_DELLINK, 0, sizeof *ifi, &ifi);
    mnl_attr_put_u32(h, IFLA_GROUP, group);
    return netlink_talk(&d->rt, h);
}

static int address_change(struct devices *d, bool add, uint32_t index, uint32_t address) {
    alignas(struct nlmsghdr) char buf[256];
    struct ifaddrmsg *ifa;
    struct nlmsghdr *h = netlink_begin(buf, add ? RTM_NEWADDR : RTM_DELADDR,
                                       add ? NLM_F_CREATE | NLM_F_REPLACE : 0, sizeof *ifa, &ifa);
    ifa->ifa_family = AF_INET;
    ifa->ifa_prefixlen = 32;
    ifa->ifa_index = index;
    mnl_attr_put_u32(h, IFA_LOCAL, htonl(address));
    mnl_attr_put_u32(h, IFA_ADDRESS, htonl(address));
    return netlink_talk(&d->rt, h);
}

/* --- ensure --- */

static int ensure_address(struct devices *d, const struct snapshot *s, uint32_t index,
                          const struct net__network *n, const char *name, struct buf *log,
                          struct err *err) {
    bool found = false;
    for (size_t i = 0; i < s->n_addresses; i++) {
        const struct netlink_address *a = &s->addresses[i];
        if (a->index != index) continue;
        if (a->address == n->gateway && a->prefix_len == 32) {
            found = true;
        } else {
            (void) address_change(d, false, index,
                                  a->address); /* a leftover: harmless if it stays */
        }
    }
    if (found) return 0;
    int r = address_change(d, true, index, n->gateway);
    if (r < 0) return err_set(err, r, "cannot give %s its gateway address", name);
    note(log, "address of", name);
    return 0;
}

static int ensure_gateway(struct devices *d, const struct snapshot *s, const struct net__network *n,
                          struct buf *log, struct err *err) {
    char name[IF_NAMESIZE];
    ifname_of_gateway(n->id, name);
    const struct netlink_link *l = link_named(s, name);
    uint32_t index = l ? l->index : 0;
    int r = 0;
    if (!l) {
        r = link_create(d, name, n->id);
        if (r < 0) return err_set(err, r, "cannot make the gateway device %s", name);
        index = ifname_index(name);
        if (index == 0) return err_set(err, -ENODEV, "cannot find the gateway device %s", name);
        note(log, "device", name);
    } else if (!str_eq(l->kind, "bridge")) {
        return err_say(err, -EEXIST, "device %s already exists and is not a bridge", name);
    } else if (l->group != n->id || !l->up) {
        r = link_set(d, index, n->id);
        if (r < 0) return err_set(err, r, "cannot set up the gateway device %s", name);
        note(log, "state of", name);
    }
    return ensure_address(d, s, index, n, name, log, err);
}

/* A failure, as after IPv6 was disabled on the host, must not stop IPv4. */
static void ensure_gateways6(struct devices *d, const struct net__state *want, struct buf *log) {
    for (size_t i = 0; i < want->n_networks; i++) {
        const struct net__network *n = &want->networks[i];
        char name[IF_NAMESIZE];
        struct cidr gateway;
        if (n->refused || !ipv6_map_to_ipv6(want->ipv6, n->gateway, &gateway)) continue;
        ifname_of_gateway(n->id, name);
        int r = ipv6_add_address(&d->rt, ifname_index(name), &gateway);
        if (r == 0) note(log, "IPv6 address of", name);
        if (r < 0 && r != -EEXIST)
            snprintf(d->conflict, sizeof d->conflict, "cannot give %s its IPv6 address: %s", name,
                     err_text(r));
    }
}

/* First what a network that comes next may want. */
static int remove_gateway(struct devices *d, const struct snapshot *s,
                          const struct netlink_link *l) {
    for (size_t i = 0; i < s->n_addresses; i++)
        if (s->addresses[i].index == l->index)
            (void) address_change(d, false, l->index, s->addresses[i].address);
    return link_remove(l->index);
}

static bool wanted_gateway(const struct net__state *want, const struct netlink_link *l) {
    return net__state_network(want, NET__GROUP_BASE | ifname_gateway_number(l->name)) != NULL;
}

static bool our_gateway(const struct netlink_link *l) {
    return ifname_is_gateway(l->name) && (l->group & 0xffff0000) == NET__GROUP_BASE &&
           str_eq(l->kind, "bridge");
}

/* Attach leaves a permanent neighbour on each task's link, as the last thing: where its route
 * belongs. */
static void ensure_task_routes(struct devices *d, const struct snapshot *s,
                               const struct net__state *want, struct buf *log) {
    char ip[CIDR_TEXT_MAX];
    struct cidr address6;
    for (size_t i = 0; i < s->n_neighbours; i++) {
        const struct netlink_address *a = &s->neighbours[i];
        const struct netlink_link *l = link_indexed(s, a->index);
        if (!l || !ifname_is_task_link(l->name) || (l->group & 0xffff0000) != NET__GROUP_BASE)
            continue;
        const struct net__network *n = net__state_network(want, l->group);
        uint32_t gateway = n && !n->refused ? n->gateway : 0;
        if (iproute_add_task(&d->rt, a->index, a->address, gateway) == 0)
            note(log, "route to", str_from_ipv4(a->address, ip));
        if (gateway && ipv6_map_to_ipv6(want->ipv6, a->address, &address6) &&
            ipv6_add_task_route(&d->rt, a->index, &address6) == 0)
            note(log, "route to", cidr_text(&address6, ip));
    }
}

/* Writing ip_forward sets the switch of every device, those of attach too. A link that is not up
 * yet is attach's: it sets the switch before it brings the link up. */
static void ensure_task_links(const struct snapshot *s, struct buf *log) {
    for (size_t i = 0; i < s->n_links; i++) {
        const struct netlink_link *l = &s->links[i];
        if (!ifname_is_task_link(l->name) || (l->group & 0xffff0000) != NET__GROUP_BASE) continue;
        if (l->forwarding || !l->up) continue;
        if (uplink_set_forwarding(l->name, true) == 0) note(log, "forwarding of", l->name);
    }
}

/* What is wrong with one device is said, and is no matter of the others, nor of any network. */
static void collect_uplinks(struct devices *d, const struct snapshot *s, struct buf *log) {
    for (size_t i = 0; i < s->n_links; i++) {
        const struct netlink_link *l = &s->links[i];
        bool has_address = false;
        for (size_t k = 0; k < s->n_addresses; k++)
            has_address = has_address || s->addresses[k].index == l->index;
        if (!has_address || l->loopback || (l->group & 0xffff0000) == NET__GROUP_BASE) continue;
        struct err err = {0};
        if (uplink_forward(d, l->name, log, &err) < 0)
            snprintf(d->conflict, sizeof d->conflict, "cannot forward traffic through %s: %.180s",
                     l->name, err.text);
    }
}

/* An address of the host (a VPN that came up, say) inside a network's subnet: its neighbours and
 * our tasks get in each other's way. The network goes on; the owner of the host has to decide. */
static void find_conflict(struct devices *d, const struct snapshot *s,
                          const struct net__state *want) {
    char ip[STR_IPV4_MAX];
    d->conflict[0] = 0;
    for (size_t i = 0; i < s->n_addresses; i++) {
        const struct netlink_address *a = &s->addresses[i];
        const struct netlink_link *l = link_indexed(s, a->index);
        if (!l || (l->group & 0xffff0000) == NET__GROUP_BASE) continue;
        for (size_t k = 0; k < want->n_networks; k++) {
            const struct net__network *n = &want->networks[k];
            if (n->refused ||
                !value_subnets_overlap(n->subnet, n->prefix_len, a->address, a->prefix_len))
                continue;
            snprintf(d->conflict, sizeof d->conflict,
                     "%s of %s (/%u) is in the subnet of network %u: give that another `subnet`",
                     str_from_ipv4(a->address, ip), l->name, a->prefix_len, n->id & 0xffff);
        }
    }
}

int devices_ensure(struct devices *d, const struct net__state *want, struct buf *log,
                   struct err *err) {
    struct snapshot s = {0};
    int r = snapshot_take(d, &s, err);
    if (r == 0) find_conflict(d, &s, want);
    if (r == 0) r = iproute_ensure(&d->rt, want, log, err);
    for (size_t i = 0; r == 0 && i < want->n_networks; i++)
        if (!want->networks[i].refused) r = ensure_gateway(d, &s, &want->networks[i], log, err);
    if (r == 0) ensure_gateways6(d, want, log);
    if (r == 0) r = reinject_ensure_veth_pair(&d->rt, log, err);
    if (r == 0) ensure_task_routes(d, &s, want, log);
    if (r == 0) ensure_task_links(&s, log);
    if (r == 0) r = uplink_yield(d, err);
    if (r == 0) collect_uplinks(d, &s, log);
    for (size_t i = 0; r == 0 && i < s.n_links; i++) {
        if (!our_gateway(&s.links[i]) || wanted_gateway(want, &s.links[i])) continue;
        r = remove_gateway(d, &s, &s.links[i]);
        if (r < 0) r = err_set(err, r, "cannot remove the gateway device %s", s.links[i].name);
    }
    snapshot_fini(&s);
    return r;
}

/* --- single networks --- */

/* A network that changes in place, or is refused, may have task links whose routes need repair. */
static bool only_come_and_go(const struct net__state *a, const struct net__state *b) {
    for (size_t i = 0; i < a->n_networks; i++) {
        const struct net__network *n = &a->networks[i], *other = net__state_network(b, n->id);
        if (other ? memcmp(n, other, sizeof *n) != 0 : n->refused) return false;
    }
    return true;
}

static int remove_network(struct devices *d, const struct net__network *n) {
    char name[IF_NAMESIZE];
    ifname_of_gateway(n->id, name);
    uint32_t index = ifname_index(name);
    if (!index) return -ENODEV;
    int r = address_change(d, false, index, n->gateway);
    return r < 0 ? r : link_remove(index);
}

static int add_network(struct devices *d, const struct net__network *n, struct buf *log) {
    struct snapshot s = {0}; /* without links, so that the device is created */
    int r = take_list(d, RTM_GETADDR, sizeof(struct ifaddrmsg), on_address, &s.n_addresses, &s);
    for (size_t i = 0; r == 0 && i < s.n_addresses; i++)
        if (value_subnets_overlap(n->subnet, n->prefix_len, s.addresses[i].address,
                                  s.addresses[i].prefix_len))
            r = -EADDRINUSE; /* for find_conflict to describe */
    if (r == 0) r = ensure_gateway(d, &s, n, log, NULL);
    snapshot_fini(&s);
    return r;
}

bool devices_change(struct devices *d, const struct net__state *old, const struct net__state *want,
                    struct buf *log) {
    enum { FEW = 8 }; /* each new one lists all addresses */
    if (want->dual_stack || d->conflict[0] || want->n_networks > old->n_networks + FEW)
        return false;
    if (!only_come_and_go(old, want) || !only_come_and_go(want, old)) return false;

    int r = iproute_ensure(&d->rt, want, log, NULL);
    for (size_t i = 0; r == 0 && i < old->n_networks; i++)
        if (!net__state_network(want, old->networks[i].id))
            r = remove_network(d, &old->networks[i]);
    for (size_t i = 0; r == 0 && i < want->n_networks; i++)
        if (!net__state_network(old, want->networks[i].id))
            r = add_network(d, &want->networks[i], log);
    return r == 0;
}

/* --- life cycle --- */

int devices_open(struct devices *d, const struct net_config *cfg, struct err *err) {
    *d = (struct devices){.record = cfg->record};
    int r = netlink_open(&d->rt, NETLINK_ROUTE, err);
    if (r == 0) r = uplink_recall(d, err);
    if (r < 0) devices_close(d);
    return r;
}

void devices_close(struct devices *d) {
    netlink_close(&d->rt);
}

/* Task links whose namespace still lives go as well: nothing of ours stays. */
int devices_remove(struct devices *d, struct err *err) {
    struct snapshot s = {0};
    int r = snapshot_take(d, &s, err);
    for (size_t i = 0; r == 0 && i < s.n_links; i++) {
        const struct netlink_link *l = &s.links[i];
        if (l->group >> 16 != NET__GROUP_BASE >> 16) continue;
        int gone = group_delete(d, l->group); /* -ENODEV: gone with another of its group */
        if (gone < 0 && gone != -ENODEV)
            r = err_set(err, gone, "cannot remove the devices of %s's network", l->name);
    }
    snapshot_fini(&s);
    if (r == 0) r = iproute_remove(&d->rt, err);
    return r == 0 ? uplink_restore(d, err) : r;
}
