// SPDX-License-Identifier: Apache-2.0
#include "wireguard.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fib_rules.h>
#include <linux/genetlink.h>
#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <linux/wireguard.h>
#include <string.h>
#include <sys/random.h>

#include "devices.h"
#include "ifname.h"
#include "link_remove.h"
#include "overlay.h"
#include "overlay_netlink.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/model/defaults.h"

static_assert(NET_KEY_BYTES == WG_KEY_LEN, "the kernel's keys");
enum {
    STRAYS_MAX = 64,
    KEEPALIVE_S = 20, /* many routers forget an idle UDP flow after 30 s */
};

/* --- generic netlink --- */

static struct nlmsghdr *genl_begin(void *buf, uint16_t family, uint8_t command) {
    struct genlmsghdr *g;
    struct nlmsghdr *h = netlink_begin(buf, family, 0, sizeof *g, &g);
    g->cmd = command;
    g->version = 1;
    return h;
}

static int on_family(const struct nlmsghdr *h, void *arg) {
    uint16_t *ret = arg;
    const struct nlattr *a;
    if (mnl_nlmsg_get_payload_len(h) < sizeof(struct genlmsghdr)) return 0;
    netlink_attrs(a, h, sizeof(struct genlmsghdr)) {
        if (mnl_attr_get_type(a) == CTRL_ATTR_FAMILY_ID && mnl_attr_get_payload_len(a) == 2)
            *ret = mnl_attr_get_u16(a);
    }
    return 0;
}

/* This request also loads the kernel module. */
static int resolve_genl_family(struct wireguard *w) {
    alignas(struct nlmsghdr) char buf[256];
    struct nlmsghdr *h = genl_begin(buf, GENL_ID_CTRL, CTRL_CMD_GETFAMILY);
    mnl_attr_put_strz(h, CTRL_ATTR_FAMILY_NAME, WG_GENL_NAME);
    int r = netlink_get(&w->genl, h, on_family, &w->family);
    if (r == -ENOENT || (r == 0 && !w->family)) return -EOPNOTSUPP;
    return r;
}

/* --- the key --- */

/* Curve25519 key clamping. The kernel clamps too, but compares the unclamped input with its stored
 * key. A difference counts as a key change and forces a new handshake with every peer. */
void wireguard__clamp_private_key(uint8_t key[static NET_KEY_BYTES]) {
    key[0] &= 248;
    key[NET_KEY_BYTES - 1] = (uint8_t) ((key[NET_KEY_BYTES - 1] & 127) | 64);
}

static int read_key(const char *path, uint8_t ret[static NET_KEY_BYTES]) {
    auto_free char *data = NULL;
    size_t n;
    int r = fd_read_file(AT_FDCWD, path, NET_KEY_BYTES, &data, &n);
    if (r < 0) return r;
    if (n == NET_KEY_BYTES) {
        memcpy(ret, data, NET_KEY_BYTES);
        wireguard__clamp_private_key(ret);
    }
    explicit_bzero(data, n);
    return n == NET_KEY_BYTES ? 0 : -EBADMSG;
}

/* Any 32 bytes are a valid key, because read_key() clamps them. */
static int make_key(const char *path) {
    uint8_t key[NET_KEY_BYTES];
    if (getrandom(key, sizeof key, 0) != sizeof key) return -EIO;
    int r = fd_replace_file(AT_FDCWD, path, key, sizeof key, 0600);
    explicit_bzero(key, sizeof key);
    return r;
}

/* --- the device --- */

static int make_device(struct netlink *rt) {
    alignas(struct nlmsghdr) char buf[256];
    struct ifinfomsg *ifi;
    struct nlmsghdr *h =
        netlink_begin(buf, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, sizeof *ifi, &ifi);
    mnl_attr_put_strz(h, IFLA_IFNAME, WIREGUARD_DEVICE);
    mnl_attr_put_u32(h, IFLA_GROUP, NET__GROUP_SEALED);
    struct nlattr *info = mnl_attr_nest_start(h, IFLA_LINKINFO);
    mnl_attr_put_strz(h, IFLA_INFO_KIND, "wireguard");
    mnl_attr_nest_end(h, info);
    int r = netlink_talk(rt, h);
    return r == -EEXIST ? 0 : r;
}

static int set_key(struct wireguard *w) {
    alignas(struct nlmsghdr) char buf[256];
    uint8_t key[NET_KEY_BYTES];
    int r = read_key(w->path, key);
    if (r < 0) return r;
    struct nlmsghdr *h = genl_begin(buf, w->family, WG_CMD_SET_DEVICE);
    mnl_attr_put_strz(h, WGDEVICE_A_IFNAME, WIREGUARD_DEVICE);
    mnl_attr_put(h, WGDEVICE_A_PRIVATE_KEY, sizeof key, key);
    mnl_attr_put_u16(h, WGDEVICE_A_LISTEN_PORT, DEFAULT_WIREGUARD_PORT);
    r = netlink_talk(&w->genl, h);
    explicit_bzero(key, sizeof key);
    explicit_bzero(buf, sizeof buf);
    return r;
}

struct device_query {
    uint8_t *public_key;
    const struct net__state *want; /* NULL: ignore peers */
    uint8_t strays[STRAYS_MAX][NET_KEY_BYTES];
    size_t n;
    bool present[NET__PEERS_MAX]; /* by index in want->peers */
};

static void record_present_or_stale_peer(void *arg, const uint8_t *key) {
    struct device_query *l = arg;
    for (size_t i = 0; l->want && i < l->want->n_peers; i++) {
        if (memcmp(l->want->peers[i].key, key, NET_KEY_BYTES) != 0) continue;
        l->present[i] = true;
        return;
    }
    if (l->want && l->n < STRAYS_MAX) memcpy(l->strays[l->n++], key, NET_KEY_BYTES);
}

void wireguard__parse_device_keys(const struct nlmsghdr *h,
                                  uint8_t public_key[static NET_KEY_BYTES],
                                  void (*each)(void *arg, const uint8_t *key), void *arg) {
    const struct nlattr *a, *peer, *b;
    if (mnl_nlmsg_get_payload_len(h) < sizeof(struct genlmsghdr)) return;
    netlink_attrs(a, h, sizeof(struct genlmsghdr)) {
        uint16_t type = mnl_attr_get_type(a);
        if (type == WGDEVICE_A_PUBLIC_KEY && mnl_attr_get_payload_len(a) == NET_KEY_BYTES)
            memcpy(public_key, mnl_attr_get_payload(a), NET_KEY_BYTES);
        if (type != WGDEVICE_A_PEERS) continue;
        netlink_nested(peer, a) {
            netlink_nested(b, peer) {
                if (mnl_attr_get_type(b) == WGPEER_A_PUBLIC_KEY &&
                    mnl_attr_get_payload_len(b) == NET_KEY_BYTES)
                    each(arg, mnl_attr_get_payload(b));
            }
        }
    }
}

static int on_device(const struct nlmsghdr *h, void *arg) {
    struct device_query *l = arg;
    wireguard__parse_device_keys(h, l->public_key, record_present_or_stale_peer, l);
    return 0;
}

static int query_device(struct wireguard *w, struct device_query *l) {
    alignas(struct nlmsghdr) char buf[256];
    struct nlmsghdr *h = genl_begin(buf, w->family, WG_CMD_GET_DEVICE);
    mnl_attr_put_strz(h, WGDEVICE_A_IFNAME, WIREGUARD_DEVICE);
    l->public_key = w->public_key;
    l->n = 0;
    return netlink_dump(&w->genl, h, on_device, l);
}

/* --- peers --- */

enum endpoint { ENDPOINT_KEEP, ENDPOINT_PREFERRED, ENDPOINT_ALTERNATE };

static void put_endpoint(struct nlmsghdr *h, const struct net__peer *p, enum endpoint which) {
    const struct host_ip *ip = &p->address;
    bool public = p->public_v4 && (which == ENDPOINT_PREFERRED) == (p->prefers_public != 0);
    uint32_t port = public ? p->public_port : DEFAULT_WIREGUARD_PORT;
    struct sockaddr_in v4 = {.sin_family = AF_INET,
                             .sin_port = htons((uint16_t) port),
                             .sin_addr.s_addr = htonl(public ? p->public_v4 : p->host_v4)};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(DEFAULT_WIREGUARD_PORT)};
    memcpy(&v6.sin6_addr, ip->v6, sizeof ip->v6);
    if (host_is_v6(ip))
        mnl_attr_put(h, WGPEER_A_ENDPOINT, sizeof v6, &v6);
    else
        mnl_attr_put(h, WGPEER_A_ENDPOINT, sizeof v4, &v4);
}

static void put_allowed_ips(struct nlmsghdr *h, const struct host_ip *ip) {
    bool v6 = host_is_v6(ip);
    struct nlattr *ips = mnl_attr_nest_start(h, WGPEER_A_ALLOWEDIPS);
    struct nlattr *one = mnl_attr_nest_start(h, 0);
    mnl_attr_put_u16(h, WGALLOWEDIP_A_FAMILY, v6 ? AF_INET6 : AF_INET);
    if (v6)
        mnl_attr_put(h, WGALLOWEDIP_A_IPADDR, sizeof ip->v6, ip->v6);
    else
        mnl_attr_put_u32(h, WGALLOWEDIP_A_IPADDR, htonl(ip->v4));
    mnl_attr_put_u8(h, WGALLOWEDIP_A_CIDR_MASK, v6 ? 128 : 32);
    mnl_attr_nest_end(h, one);
    mnl_attr_nest_end(h, ips);
}

/* Removes the peer if P is NULL. */
static int change_peer(struct wireguard *w, const void *key, const struct net__peer *p,
                       enum endpoint which) {
    alignas(struct nlmsghdr) char buf[512];
    struct nlmsghdr *h = genl_begin(buf, w->family, WG_CMD_SET_DEVICE);
    mnl_attr_put_strz(h, WGDEVICE_A_IFNAME, WIREGUARD_DEVICE);
    struct nlattr *peers = mnl_attr_nest_start(h, WGDEVICE_A_PEERS);
    struct nlattr *peer = mnl_attr_nest_start(h, 0);
    mnl_attr_put(h, WGPEER_A_PUBLIC_KEY, NET_KEY_BYTES, key);
    mnl_attr_put_u32(h, WGPEER_A_FLAGS, p ? WGPEER_F_REPLACE_ALLOWEDIPS : WGPEER_F_REMOVE_ME);
    if (p) {
        if (which != ENDPOINT_KEEP) put_endpoint(h, p, which);
        mnl_attr_put_u16(h, WGPEER_A_PERSISTENT_KEEPALIVE_INTERVAL,
                         p->across_nat ? KEEPALIVE_S : 0);
        put_allowed_ips(h, &p->address);
    }
    mnl_attr_nest_end(h, peer);
    mnl_attr_nest_end(h, peers);
    return netlink_talk(&w->genl, h);
}

static int put_peer(struct wireguard *w, const struct net__peer *p, enum endpoint which) {
    return net__is_encrypted(p) ? change_peer(w, p->key, p, which) : 0;
}

static int remove_peer(struct wireguard *w, const void *key) {
    return change_peer(w, key, NULL, ENDPOINT_KEEP);
}

/* Returns P's entry in S, unless its key or its own address differs. */
static const struct net__peer *find_unchanged_peer(const struct net__state *s,
                                                   const struct net__peer *p) {
    const struct net__peer *q = net__state_peer(s, p->number);
    bool same = q && memcmp(q->key, p->key, sizeof p->key) == 0 && q->host_v4 == p->host_v4 &&
                memcmp(q->address.v6, p->address.v6, sizeof p->address.v6) == 0;
    return same ? q : NULL;
}

int wireguard_update_peers(struct wireguard *w, const struct net__state *old,
                           const struct net__state *want) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < old->n_peers; i++) {
        const struct net__peer *p = &old->peers[i];
        if (net__is_encrypted(p) && !find_unchanged_peer(want, p)) r = remove_peer(w, p->key);
    }
    for (size_t i = 0; r == 0 && i < want->n_peers; i++) {
        const struct net__peer *p = &want->peers[i], *before = find_unchanged_peer(old, p);
        if (!before || memcmp(before, p, sizeof *p) != 0)
            r = put_peer(w, p, before ? ENDPOINT_KEEP : ENDPOINT_PREFERRED);
    }
    return r;
}

/* A new peer starts a handshake at once. An existing one would use its dead session for another 15 s. */
int wireguard_reconnect(struct wireguard *w, const struct net__peer *p, bool alternate) {
    int r = p->across_nat ? remove_peer(w, p->key) : 0;
    return r < 0 ? r : put_peer(w, p, alternate ? ENDPOINT_ALTERNATE : ENDPOINT_PREFERRED);
}

/* --- IPv6 routing --- */

/* The FDB entries name the WireGuard device as their output interface. That is enough for IPv4, but
 * IPv6 also needs a route through the device, or it uses another route and sends plaintext. The
 * rule restricts the table to such packets. */
static struct nlmsghdr *build_ipv6_rule(void *buf, uint16_t type, uint16_t flags) {
    struct fib_rule_hdr *f;
    struct nlmsghdr *h = netlink_begin(buf, type, flags, sizeof *f, &f);
    f->family = AF_INET6;
    f->action = FR_ACT_TO_TBL;
    mnl_attr_put_u32(h, FRA_PRIORITY, OVERLAY_RULES);
    mnl_attr_put_u8(h, FRA_PROTOCOL, OVERLAY_PROTOCOL);
    mnl_attr_put_strz(h, FRA_OIFNAME, WIREGUARD_DEVICE);
    mnl_attr_put_u32(h, FRA_TABLE, OVERLAY_TABLE);
    return h;
}

static int add_ipv6_route(struct netlink *rt) {
    alignas(struct nlmsghdr) char buf[256];
    struct rtmsg *m;
    struct nlmsghdr *h = netlink_begin(buf, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_EXCL, sizeof *m, &m);
    m->rtm_family = AF_INET6;
    m->rtm_protocol = OVERLAY_PROTOCOL;
    m->rtm_type = RTN_UNICAST;
    mnl_attr_put_u32(h, RTA_TABLE, OVERLAY_TABLE);
    mnl_attr_put_u32(h, RTA_OIF, ifname_index(WIREGUARD_DEVICE));
    int r = netlink_talk(rt, h);
    if (r == 0 || r == -EEXIST)
        r = netlink_talk(rt, build_ipv6_rule(buf, RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL));
    return r == -EEXIST ? 0 : r;
}

int wireguard_remove(struct netlink *rt) {
    alignas(struct nlmsghdr) char buf[256];
    uint32_t link = ifname_index(WIREGUARD_DEVICE);
    if (!link) return 0;
    (void) netlink_talk(rt, build_ipv6_rule(buf, RTM_DELRULE, 0)); /* the rule may not exist */
    return link_delete(rt, link);
}

/* --- */

int wireguard_ensure(struct wireguard *w, struct netlink *rt, uint32_t mtu,
                     const struct net__state *want, struct err *err) {
    auto_free struct device_query *l = mem_zalloc(sizeof *l);
    if (!l) return err_set(err, -ENOMEM, "WireGuard");
    l->want = want;
    int r = make_device(rt);
    if (r == 0) r = set_key(w);
    bool v6 = host_is_v6(&want->own.address);
    if (r == 0) r = overlay__configure_device(rt, WIREGUARD_DEVICE, NET__GROUP_SEALED, mtu, v6);
    if (r == 0 && v6) r = add_ipv6_route(rt);
    do {
        if (r == 0) r = query_device(w, l);
        for (size_t i = 0; r == 0 && i < l->n; i++) r = remove_peer(w, l->strays[i]);
    } while (r == 0 && l->n == STRAYS_MAX);
    for (size_t i = 0; r == 0 && i < want->n_peers; i++)
        r = put_peer(w, &want->peers[i], l->present[i] ? ENDPOINT_KEEP : ENDPOINT_PREFERRED);
    return r < 0 ? err_set(err, r, "cannot make the device " WIREGUARD_DEVICE) : 0;
}

int wireguard_ensure_key_pair(struct wireguard *w, struct netlink *rt, struct err *err) {
    struct device_query l = {0};
    uint8_t key[NET_KEY_BYTES];
    if (w->family) return 0;
    if (!w->path) return err_set(err, -EOPNOTSUPP, "WireGuard");
    int r = w->genl.socket ? 0 : netlink_open(&w->genl, NETLINK_GENERIC, err);
    if (r == 0) r = resolve_genl_family(w);
    if (r == 0) r = read_key(w->path, key);
    explicit_bzero(key, sizeof key);
    if (r == -ENOENT) r = make_key(w->path);
    if (r == 0) r = make_device(rt);
    if (r == 0) r = set_key(w);
    if (r == 0) r = query_device(w, &l); /* the kernel derives the public key */
    if (r < 0) w->family = 0;
    return r < 0 ? err_set(err, r, "WireGuard") : 0;
}

void wireguard_init(struct wireguard *w, const char *path) {
    *w = (struct wireguard){.path = path};
}

void wireguard_fini(struct wireguard *w) {
    netlink_close(&w->genl);
}
