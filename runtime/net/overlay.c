// SPDX-License-Identifier: Apache-2.0
#include "overlay.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#include "ifname.h"
#include "ipv6_routes.h"
#include "link_remove.h"
#include "overlay_netlink.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"

enum {
    STRAYS_MAX = 256, /* per batch */
    ETHERNET_MTU = 1500,
    MIN_MTU6 = 1280,
};

static void log_change(struct buf *log, const char *what) {
    buf_printf(log, "%s%s", log->len ? "; " : "", what);
}

/* --- the device --- */

static int mtu_of(const char *device) {
    struct ifreq r = {.ifr_name = ""};
    auto_fd int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) return -errno;
    memcpy(r.ifr_name, device, strnlen(device, IF_NAMESIZE - 1));
    return ioctl(fd, SIOCGIFMTU, &r) < 0 ? -errno : r.ifr_mtu;
}

static bool has_address(const struct ifaddrs *i, const struct host_ip *ip) {
    const struct sockaddr_in *v4 = (const void *) i->ifa_addr;
    const struct sockaddr_in6 *v6 = (const void *) i->ifa_addr;
    if (!i->ifa_addr) return false;
    if (host_is_v6(ip))
        return v6->sin6_family == AF_INET6 && memcmp(&v6->sin6_addr, ip->v6, sizeof ip->v6) == 0;
    return v4->sin_family == AF_INET && ntohl(v4->sin_addr.s_addr) == ip->v4;
}

static uint32_t overhead_bytes(const struct net_own *own) {
    return host_is_v6(&own->address) ? OVERLAY_HEADERS6 : OVERLAY_HEADERS;
}

/* Returns the MTU of the interface that has ADDRESS. For a loopback device, assumes Ethernet. */
static int underlay_mtu(const struct host_ip *address, struct err *err) {
    struct ifaddrs *list = NULL;
    char ip[HOST_IP_MAX];
    int r = -EADDRNOTAVAIL;
    if (getifaddrs(&list) < 0) return err_set(err, -errno, "cannot list the addresses");
    for (const struct ifaddrs *i = list; i && r == -EADDRNOTAVAIL; i = i->ifa_next)
        if (has_address(i, address))
            r = i->ifa_flags & IFF_LOOPBACK ? ETHERNET_MTU : mtu_of(i->ifa_name);
    freeifaddrs(list);
    host_from_ip(address, ip);
    if (r == -EADDRNOTAVAIL)
        return err_say(err, r, "no network interface has this node's address %s", ip);
    if (r < 0) return err_set(err, r, "cannot ask for the MTU of the device with %s", ip);
    return r;
}

/* The kernel removes IPv6 from a device with less than MIN_MTU6. If that exceeds what the underlay carries, it
 * fragments the outer packets instead (RFC 8200, section 5). */
static uint32_t device_mtu(const struct net__state *s, int underlay) {
    uint32_t mtu = (uint32_t) underlay - overhead_bytes(&s->own);
    return s->dual_stack && mtu < MIN_MTU6 ? MIN_MTU6 : mtu;
}

/* The largest packet that crosses the underlay unfragmented, given the MTU of the overlay DEVICE. */
static int unfragmented_mtu(const struct net__state *s, int device) {
    int underlay = s->dual_stack && device == MIN_MTU6 ? underlay_mtu(&s->host, NULL) : -1;
    return underlay > 0 ? underlay - (int) overhead_bytes(&s->own) : device;
}

static bool device_matches(const struct overlay__device *d, const struct net_own *own) {
    uint8_t mac[6];
    bool same = host_is_v6(&own->address)
                    ? memcmp(d->local.v6, own->address.v6, sizeof d->local.v6) == 0
                    : d->local.v4 == own->address.v4;
    overlay_mac(own->number, mac);
    return d->id == OVERLAY_VNI && d->port == DEFAULT_OVERLAY_PORT && same &&
           memcmp(d->mac, mac, sizeof mac) == 0;
}

static int ensure_device(struct netlink *rt, const struct net__state *want, int mtu,
                         struct buf *log, struct err *err) {
    const struct net_own *own = &want->own;
    struct overlay__device d;
    uint32_t wanted = device_mtu(want, mtu);
    int r = overlay__query_device(rt, &d);
    if (r == 0 && d.index && !device_matches(&d, own)) {
        r = link_delete(rt, d.index);
        d.index = 0;
    }
    if (r == 0 && !d.index) {
        r = overlay__create_vxlan_device(rt, own, wanted);
        if (r == 0) log_change(log, "device " OVERLAY_DEVICE);
    }
    if (r == 0)
        r = overlay__configure_device(rt, OVERLAY_DEVICE, NET__GROUP_OVERLAY, wanted,
                                      want->dual_stack);
    if (r == 0 && net__hop(own->number, &own->address) == NET__HOPS + own->number)
        r = overlay__add_address(rt, OVERLAY_DEVICE, net__hop(own->number, &own->address));
    if (r == -EOPNOTSUPP)
        return err_say(err, r,
                       "this kernel has no VXLAN: containers on other nodes are unreachable");
    return r < 0 ? err_set(err, r, "cannot make the device " OVERLAY_DEVICE) : 0;
}

/* --- per-peer routes and rules --- */

/* Priorities of the policy routing rules. Unmarked packets skip the per-peer rules. So do locally
 * generated ones, because a VXLAN packet inherits the mark of its inner packet. */
enum { UNMARKED = OVERLAY_RULES, LOCAL, PEERS, NO_PEER, END };
static const struct overlay__rule frame_rules[] = {
    {.place = END, .action = FR_ACT_NOP},
    {.place = UNMARKED,
     .action = FR_ACT_GOTO,
     .invert = true,
     .mark = OVERLAY_MARK,
     .mask = 0xff000000,
     .target = END},
    {.place = LOCAL, .action = FR_ACT_GOTO, .local = true, .target = END},
    {.place = NO_PEER, .action = FR_ACT_UNREACHABLE},
};

static struct overlay__rule peer_fwmark_rule(const struct net__peer *p) {
    return (struct overlay__rule){.place = PEERS,
                                  .action = FR_ACT_TO_TBL,
                                  .mark = OVERLAY_MARK + p->number,
                                  .mask = UINT32_MAX,
                                  .table = OVERLAY_TABLE + p->number};
}

struct change {
    struct netlink *rt;
    uint32_t link, source;
    uint32_t sealed_link, sealed_mtu; /* for WireGuard peers */
    uint32_t plain_mtu;               /* of the other IPv4 routes; 0: the device's */
    size_t n_made;
    bool dual_stack;
};

static struct overlay__route peer_default_route(const struct change *c, const struct net__peer *p) {
    return (struct overlay__route){.table = OVERLAY_TABLE + p->number,
                                   .via = p->hop,
                                   .mtu = net__is_encrypted(p) ? c->sealed_mtu : c->plain_mtu};
}

static struct overlay__route remote_subnet_route(const struct change *c,
                                                 const struct net__remote *p) {
    return (struct overlay__route){.table = RT_TABLE_MAIN,
                                   .subnet = p->subnet,
                                   .prefix_len = p->prefix_len,
                                   .via = p->peer,
                                   .mtu = p->sealed ? c->sealed_mtu : c->plain_mtu};
}

uint32_t overlay_encrypted_mtu6(void) {
    int mtu = mtu_of(OVERLAY_DEVICE) - WIREGUARD_HEADERS;
    return mtu > MIN_MTU6 ? (uint32_t) mtu : MIN_MTU6;
}

/* The devices must already exist. */
static struct change init_change(struct netlink *rt, const struct net__state *want) {
    int device = mtu_of(OVERLAY_DEVICE), mtu = unfragmented_mtu(want, device);
    return (struct change){.rt = rt,
                           .link = ifname_index(OVERLAY_DEVICE),
                           .source = net__hop(want->own.number, &want->own.address),
                           .sealed_link = ifname_index(WIREGUARD_DEVICE),
                           .sealed_mtu = mtu > 0 ? (uint32_t) mtu - WIREGUARD_HEADERS : 0,
                           .plain_mtu = mtu < device ? (uint32_t) mtu : 0,
                           .dual_stack = want->dual_stack};
}

/* An existing entry is correct, because stale ones were removed first. */
static int count_created(struct change *c, int r) {
    if (r == 0) c->n_made++;
    return r == -EEXIST ? 0 : r;
}

static int ignore_missing(int r) {
    return r == -ENOENT || r == -ESRCH || r == -ENODEV ? 0 : r;
}

static uint32_t sealed_link(const struct change *c, const struct net__peer *p) {
    return net__is_encrypted(p) ? c->sealed_link : 0;
}

/* Adds or deletes RULE for each family in use. */
static int change_rule(struct change *c, bool add, struct overlay__rule rule) {
    int r = 0;
    for (int v6 = 0; r == 0 && v6 <= c->dual_stack; v6++) {
        rule.v6 = v6;
        r = overlay__rule(c->rt, add, &rule);
        r = add ? count_created(c, r) : ignore_missing(r);
    }
    return r;
}

static int change_next_hop6(const struct change *c, bool add, const struct net__peer *p) {
    uint8_t mac[6];
    overlay_mac(p->number, mac);
    return c->dual_stack ? ipv6_change_next_hop_neighbour(c->rt, add, c->link, p->number, mac) : 0;
}

static int add_peer_entries(struct change *c, const struct net__peer *p) {
    struct overlay__route back = peer_default_route(c, p);
    if (net__is_encrypted(p) && !c->sealed_link) return -ENODEV; /* 0 would mean cleartext */
    int r = overlay__change_fdb_entry(c->rt, true, c->link, sealed_link(c, p), p);
    if (r == 0) r = overlay__change_arp_entry(c->rt, true, c->link, p);
    if (r == 0) r = count_created(c, overlay__route(c->rt, true, c->link, c->source, &back));
    if (r == 0) r = change_rule(c, true, peer_fwmark_rule(p));
    if (r == 0) r = change_next_hop6(c, true, p);
    return r;
}

static int delete_peer_entries(struct change *c, const struct net__peer *p) {
    struct overlay__route back = peer_default_route(c, p);
    int r = change_rule(c, false, peer_fwmark_rule(p));
    if (r == 0) r = ignore_missing(overlay__route(c->rt, false, c->link, 0, &back));
    if (r == 0) r = ignore_missing(overlay__change_arp_entry(c->rt, false, c->link, p));
    if (r == 0)
        r = ignore_missing(overlay__change_fdb_entry(c->rt, false, c->link, sealed_link(c, p), p));
    if (r == 0) r = ignore_missing(change_next_hop6(c, false, p));
    return r;
}

static int add_remote_subnet_route(struct change *c, const struct net__remote *p) {
    struct overlay__route route = remote_subnet_route(c, p);
    return count_created(c, overlay__route(c->rt, true, c->link, c->source, &route));
}

static int delete_remote_subnet_route(struct change *c, const struct net__remote *p) {
    struct overlay__route route = remote_subnet_route(c, p);
    return ignore_missing(overlay__route(c->rt, false, c->link, 0, &route));
}

/* --- applying state changes --- */

/* One peer's failure must not block the others. Nodes report their own addresses, and the kernel
 * rejects a route whose gateway is also a local address. */
static void keep_first_error(int *first, int r) {
    if (*first == 0) *first = r;
}

static int by_first_two_u32(const void *a, const void *b) {
    const uint32_t *x = a, *y = b;
    int r = (x[0] > y[0]) - (x[0] < y[0]);
    return r ? r : (x[1] > y[1]) - (x[1] < y[1]);
}

static bool has_peer(const struct net__state *s, const struct net__peer *p) {
    const struct net__peer *found =
        s->n_peers ? bsearch(p, s->peers, s->n_peers, sizeof *p, by_first_two_u32) : NULL;
    return found && memcmp(found, p, sizeof *p) == 0;
}

static bool has_remote_subnet(const struct net__state *s, const struct net__remote *p) {
    const struct net__remote *found =
        s->n_remotes ? bsearch(p, s->remotes, s->n_remotes, sizeof *p, by_first_two_u32) : NULL;
    return found && found->peer == p->peer && found->sealed == p->sealed;
}

int overlay_apply_difference(struct netlink *rt, struct wireguard *wireguard,
                             const struct net__state *old, const struct net__state *want,
                             struct err *err) {
    if (!old->own.number && !want->own.number) return 0;
    struct change c = init_change(rt, want);
    int r = wireguard_update_peers(wireguard, old, want);
    for (size_t i = 0; i < old->n_remotes; i++)
        if (!has_remote_subnet(want, &old->remotes[i]))
            keep_first_error(&r, delete_remote_subnet_route(&c, &old->remotes[i]));
    for (size_t i = 0; i < old->n_peers; i++)
        if (!has_peer(want, &old->peers[i]))
            keep_first_error(&r, delete_peer_entries(&c, &old->peers[i]));
    for (size_t i = 0; i < want->n_peers; i++)
        if (!has_peer(old, &want->peers[i]))
            keep_first_error(&r, add_peer_entries(&c, &want->peers[i]));
    for (size_t i = 0; i < want->n_remotes; i++)
        if (!has_remote_subnet(old, &want->remotes[i]))
            keep_first_error(&r, add_remote_subnet_route(&c, &want->remotes[i]));
    return r < 0 ? err_set(err, r, "cannot update the IP routes to other nodes") : 0;
}

int overlay_restore_peer(struct netlink *rt, const struct net__state *s,
                         const struct net__peer *p) {
    struct change c = init_change(rt, s);
    return add_peer_entries(&c, p);
}

/* --- full reconciliation --- */

struct strays {
    const struct net__state *want;
    uint32_t sealed_mtu, plain_mtu;
    struct overlay__route routes[STRAYS_MAX];
    struct overlay__rule rules[STRAYS_MAX];
    size_t n_routes, n_rules;
};

static const struct net__peer *find_peer_by_number(const struct net__state *s, uint32_t number) {
    for (size_t i = 0; i < s->n_peers; i++)
        if (s->peers[i].number == number) return &s->peers[i];
    return NULL;
}

static int collect_stale_route(const struct nlmsghdr *h, void *arg) {
    struct strays *s = arg;
    struct overlay__route r;
    if (overlay__parse_route(h, &r) < 0) return 0;
    bool wanted, sealed = r.mtu != s->plain_mtu;
    if (r.table == RT_TABLE_MAIN) {
        struct net__remote p = {
            .subnet = r.subnet, .prefix_len = r.prefix_len, .peer = r.via, .sealed = sealed};
        wanted = has_remote_subnet(s->want, &p);
    } else {
        const struct net__peer *p = find_peer_by_number(s->want, r.table - OVERLAY_TABLE);
        wanted = p && p->hop == r.via && net__is_encrypted(p) == sealed;
    }
    if (sealed && r.mtu != s->sealed_mtu) wanted = false;
    if (!wanted && s->n_routes < STRAYS_MAX) s->routes[s->n_routes++] = r;
    return 0;
}

static int collect_stale_rule(const struct nlmsghdr *h, void *arg) {
    struct strays *s = arg;
    struct overlay__rule r;
    if (overlay__parse_rule(h, &r) < 0) return 0;
    bool wanted = s->want->own.number &&
                  (r.place != PEERS || find_peer_by_number(s->want, r.mark - OVERLAY_MARK));
    if (!wanted && s->n_rules < STRAYS_MAX) s->rules[s->n_rules++] = r;
    return 0;
}

/* A dump may list an entry twice, or one that is already gone. */
static int remove_stale_routes_and_rules(struct netlink *rt, const struct net__state *want) {
    auto_free struct strays *s = mem_alloc(sizeof *s);
    if (!s) return -ENOMEM;
    uint32_t link = ifname_index(OVERLAY_DEVICE);
    int r;
    const struct change c = link ? init_change(rt, want) : (struct change){0};
    s->sealed_mtu = c.sealed_mtu;
    s->plain_mtu = c.plain_mtu;
    do {
        s->want = want;
        s->n_routes = s->n_rules = 0;
        r = netlink_list_family(rt, AF_UNSPEC, RTM_GETRULE, sizeof(struct fib_rule_hdr),
                                collect_stale_rule, s);
        if (r == 0 && link)
            r = netlink_list(rt, RTM_GETROUTE, sizeof(struct rtmsg), collect_stale_route, s);
        for (size_t i = 0; r == 0 && i < s->n_rules; i++)
            r = ignore_missing(overlay__rule(rt, false, &s->rules[i]));
        for (size_t i = 0; r == 0 && i < s->n_routes; i++)
            r = ignore_missing(overlay__route(rt, false, link, 0, &s->routes[i]));
    } while (r == 0 && (s->n_rules == STRAYS_MAX || s->n_routes == STRAYS_MAX));
    return r;
}

int overlay_remove(struct netlink *rt, struct err *err) {
    static const struct net__state nothing;
    struct overlay__device d;
    int r = overlay__query_device(rt, &d);
    if (r == 0 && d.index) r = ignore_missing(link_delete(rt, d.index));
    if (r == 0) r = ignore_missing(wireguard_remove(rt));
    if (r == 0) r = remove_stale_routes_and_rules(rt, &nothing);
    return r < 0 ? err_set(err, r, "cannot remove the device " OVERLAY_DEVICE) : 0;
}

static int add_all_rules_and_routes(struct change *c, const struct net__state *want) {
    int r = 0;
    for (size_t i = 0; i < array_len(frame_rules); i++)
        keep_first_error(&r, change_rule(c, true, frame_rules[i]));
    const struct cidr own = ipv6_of_node(want->own.number);
    if (c->dual_stack)
        keep_first_error(&r, count_created(c, ipv6_add_address(c->rt, c->link, &own)));
    for (size_t i = 0; i < want->n_peers; i++)
        keep_first_error(&r, add_peer_entries(c, &want->peers[i]));
    for (size_t i = 0; i < want->n_remotes; i++)
        keep_first_error(&r, add_remote_subnet_route(c, &want->remotes[i]));
    return r;
}

bool overlay_mtu_is_stale(const struct net__state *s) {
    int mtu = s->own.number ? underlay_mtu(&s->host, NULL) : -1;
    if (mtu <= 0) return false;
    int wanted = (int) device_mtu(s, mtu);
    /* A device clamped to MIN_MTU6 does not show which underlay MTU the routes were created for. */
    return mtu_of(OVERLAY_DEVICE) != wanted || (s->dual_stack && wanted == MIN_MTU6);
}

int overlay_ensure(struct netlink *rt, struct wireguard *wireguard, const struct net__state *want,
                   struct buf *log, struct err *err) {
    if (!want->own.number) return overlay_remove(rt, err);
    int mtu = underlay_mtu(&want->host, err);
    if (mtu < 0) return mtu;
    int r = ensure_device(rt, want, mtu, log, err);
    if (r == 0 && wireguard->family)
        r = wireguard_ensure(wireguard, rt, (uint32_t) mtu - WIREGUARD_HEADERS, want, err);
    if (r < 0) return r;
    struct change c = init_change(rt, want);
    r = remove_stale_routes_and_rules(rt, want);
    if (r == 0) r = add_all_rules_and_routes(&c, want);
    if (r < 0) return err_set(err, r, "cannot add the IP routes to other nodes");
    if (c.n_made) log_change(log, "routes to other nodes");
    return 0;
}
