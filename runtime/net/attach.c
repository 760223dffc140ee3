// SPDX-License-Identifier: Apache-2.0
/* Routed veth pairs, without a bridge. Both ends have permanent neighbour entries, because ARP would let a container
 * fill the global neighbour table. MAC addresses derive from the task's IP address; custom ones need not be unique. */
#include "attach.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/ethtool.h>
#include <linux/if_addr.h>
#include <linux/if_link.h>
#include <linux/ip.h>
#include <linux/neighbour.h>
#include <linux/pkt_sched.h>
#include <linux/sockios.h>
#include <linux/veth.h>
#include <net/if.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "attach_netlink.h"
#include "proto/base/cidr.h"
#include "proto/base/fd.h"

struct mac {
    uint8_t b[6];
};

/* Locally administered; SIDE tells the two ends apart. */
static struct mac make_mac(uint8_t side, uint32_t address) {
    return (struct mac){{side, 0x4f, (uint8_t) (address >> 24), (uint8_t) (address >> 16),
                         (uint8_t) (address >> 8), (uint8_t) address}};
}
static struct mac task_mac(const Orlop__SandboxLink *l) {
    struct mac m;
    if (l->mac == 0) return make_mac(0x02, l->address);
    for (int i = 0; i < 6; i++) m.b[i] = (uint8_t) (l->mac >> (40 - 8 * i));
    return m;
}
static struct mac host_mac(uint32_t address) {
    return make_mac(0x06, address);
}

uint64_t attach_mac(const Orlop__SandboxLink *l) {
    struct mac m = task_mac(l);
    uint64_t all = 0;
    for (int i = 0; i < 6; i++) all = all << 8 | m.b[i];
    return all;
}

static int open_netlink(void) {
    auto_fd int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    struct sockaddr_nl a = {.nl_family = AF_NETLINK};
    /* An answer lost for want of room would be waited for until the end of time. */
    int big = 1 << 18, on = 1;
    if (fd < 0 || bind(fd, (struct sockaddr *) &a, sizeof a) < 0) return -errno;
    (void) setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &big, sizeof big);
    (void) setsockopt(fd, SOL_NETLINK, NETLINK_CAP_ACK, &on, sizeof on);
    return steal_fd(&fd);
}

int attach_host_open(struct attach_host *ret, struct err *err) {
    int fd = open_netlink();
    if (fd < 0) return err_set(err, fd, "cannot open rtnetlink");
    ret->netlink = fd;
    return 0;
}

void attach_host_close(struct attach_host *h) {
    fd_close(&h->netlink);
}

/* --- the pair --- */

static void add_veth(struct attach_batch *b, const Orlop__SandboxLink *l, int netns) {
    struct ifinfomsg head = {.ifi_family = AF_UNSPEC};
    struct mac ours = host_mac(l->address), theirs = task_mac(l);
    attach_batch_add(b, "make the link", RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, &head,
                     sizeof head);
    attach_attr_str(b, IFLA_IFNAME, l->host_name);
    attach_attr_u32(b, IFLA_GROUP, l->group);
    attach_attr(b, IFLA_ADDRESS, &ours, sizeof ours);
    if (l->mtu) attach_attr_u32(b, IFLA_MTU, l->mtu);
    size_t info = attach_nest(b, IFLA_LINKINFO);
    attach_attr_str(b, IFLA_INFO_KIND, "veth");
    size_t data = attach_nest(b, IFLA_INFO_DATA);
    size_t peer = attach_nest(b, VETH_INFO_PEER);
    attach_raw(b, &head, sizeof head);
    attach_attr_str(b, IFLA_IFNAME, l->name);
    attach_attr(b, IFLA_ADDRESS, &theirs, sizeof theirs);
    if (l->mtu) attach_attr_u32(b, IFLA_MTU, l->mtu);
    attach_attr_u32(b, IFLA_NET_NS_FD, (uint32_t) netns);
    attach_nest_end(b, peer);
    attach_nest_end(b, data);
    attach_nest_end(b, info);
}

/* IFLA_NET_NS_FD needs the new namespace as a descriptor of the sender. */
static int own_namespace(struct err *err) {
    int fd = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    return fd < 0 ? err_set(err, -errno, "cannot open the new network namespace") : fd;
}

static int make_pair(int netlink, const Orlop__SandboxLink *l, struct err *err) {
    auto_fd int netns = own_namespace(err);
    if (netns < 0) return netns;
    struct attach_batch b;
    attach_batch_init(&b);
    add_veth(&b, l, netns);
    return attach_batch_run(&b, netlink, err);
}

/* Index of NAME where NETLINK's socket lives; any socket answers this ioctl for its own namespace.
 */
static int index_of(int netlink, const char *name, struct err *err) {
    struct ifreq r = {.ifr_name = ""};
    if (strlen(name) >= sizeof r.ifr_name) return err_set(err, -ENAMETOOLONG, "link %s", name);
    memcpy(r.ifr_name, name, strlen(name) + 1);
    if (ioctl(netlink, SIOCGIFINDEX, &r) < 0) return err_set(err, -errno, "link %s", name);
    return r.ifr_ifindex;
}

/* A device that is down takes another name and hardware address. */
static int move_device(int netlink, const Orlop__SandboxLink *l, struct err *err) {
    int index = index_of(netlink, l->host_name, err);
    if (index < 0) return index;
    auto_fd int netns = own_namespace(err);
    if (netns < 0) return netns;
    struct ifinfomsg head = {.ifi_family = AF_UNSPEC, .ifi_index = index};
    struct mac ours = task_mac(l);
    struct attach_batch b;
    attach_batch_init(&b);
    attach_batch_add(&b, "set the MAC address", RTM_SETLINK, 0, &head, sizeof head);
    attach_attr(&b, IFLA_ADDRESS, &ours, sizeof ours);
    if (l->mtu) attach_attr_u32(&b, IFLA_MTU, l->mtu);
    attach_batch_add(&b, "move the device", RTM_SETLINK, 0, &head, sizeof head);
    attach_attr_str(&b, IFLA_IFNAME, l->name);
    attach_attr_u32(&b, IFLA_NET_NS_FD, (uint32_t) netns);
    return attach_batch_run(&b, netlink, err);
}

/* --- IPv6 --- */

struct link6 {
    struct cidr address, subnet, gateway, route;
};

static int parse_link6(const Orlop__SandboxLink *l, struct link6 *ret, struct err *err) {
    *ret = (struct link6){0};
    if (!cidr_parse(l->address6, &ret->address) || !cidr_parse(l->gateway6, &ret->gateway) ||
        !cidr_parse(l->route6, &ret->route))
        return err_say(err, -EINVAL, "link %s has no usable IPv6 address", l->name);
    ret->subnet = cidr_subnet(&ret->address, ret->address.prefix_len);
    ret->address.prefix_len = 128;
    return 0;
}

/* VIA: NULL = on the link itself. */
static void add_route6(struct attach_batch *b, int index, const struct cidr *to,
                       const struct cidr *via) {
    struct rtmsg head = {.rtm_family = AF_INET6,
                         .rtm_dst_len = to->prefix_len,
                         .rtm_table = RT_TABLE_MAIN,
                         .rtm_protocol = RTPROT_STATIC,
                         .rtm_type = RTN_UNICAST};
    /* A network that is connected later may take over the default route. */
    attach_batch_add(b, "add an IPv6 route", RTM_NEWROUTE,
                     NLM_F_CREATE | (via ? NLM_F_REPLACE : NLM_F_EXCL), &head, sizeof head);
    attach_attr(b, RTA_DST, to->bytes, sizeof to->bytes);
    if (via) attach_attr(b, RTA_GATEWAY, via->bytes, sizeof via->bytes);
    attach_attr_u32(b, RTA_OIF, (uint32_t) index);
}

/* The route and the neighbour entry for the link's other end. */
static void add_peer6(struct attach_batch *b, int index, const struct cidr *address,
                      struct mac mac) {
    struct ndmsg head = {.ndm_family = AF_INET6, .ndm_ifindex = index, .ndm_state = NUD_PERMANENT};
    attach_batch_add(b, "add an IPv6 neighbour entry", RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE,
                     &head, sizeof head);
    attach_attr(b, NDA_DST, address->bytes, sizeof address->bytes);
    attach_attr(b, NDA_LLADDR, &mac, sizeof mac);
    add_route6(b, index, address, NULL);
}

/* The scheduler assigns each address once, so duplicate address detection would only delay the start. */
static int set_up_inside6(int netlink, const Orlop__SandboxLink *l, int index, struct err *err) {
    struct link6 v6;
    struct attach_batch b;
    int r = parse_link6(l, &v6, err);
    if (r < 0) return r;
    struct ifaddrmsg head = {.ifa_family = AF_INET6,
                             .ifa_prefixlen = v6.subnet.prefix_len,
                             .ifa_index = (uint32_t) index};
    attach_batch_init(&b);
    attach_batch_add(&b, "assign the IPv6 address", RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, &head,
                     sizeof head);
    attach_attr(&b, IFA_LOCAL, v6.address.bytes, sizeof v6.address.bytes);
    attach_attr_u32(&b, IFA_FLAGS, IFA_F_NODAD | IFA_F_NOPREFIXROUTE);
    add_peer6(&b, index, &v6.gateway, host_mac(l->address));
    add_route6(&b, index, &v6.subnet, &v6.gateway);
    add_route6(&b, index, &v6.route, &v6.gateway);
    struct err cause = {0};
    r = attach_batch_run(&b, netlink, &cause);
    /* -EACCES: a running container has set disable_ipv6. */
    return r < 0 && r != -EACCES ? err_say(err, r, "%s", cause.text) : 0;
}

/* --- host side --- */

/* MORE flags are set by the same request: a change of IFF_NOARP forgets all neighbours. */
static void add_up(struct attach_batch *b, int index, unsigned more) {
    struct ifinfomsg head = {.ifi_family = AF_UNSPEC,
                             .ifi_index = index,
                             .ifi_flags = IFF_UP | more,
                             .ifi_change = IFF_UP | more};
    attach_batch_add(b, "bring the link up", RTM_NEWLINK, 0, &head, sizeof head);
}

/* No link-local address on the host's end: by it a task would reach the host around every rule. */
static void add_no_ipv6(struct attach_batch *b, int index) {
    struct ifinfomsg head = {.ifi_family = AF_UNSPEC, .ifi_index = index};
    uint8_t none = IN6_ADDR_GEN_MODE_NONE;
    attach_batch_add(b, "keep IPv6 off the link", RTM_SETLINK, 0, &head, sizeof head);
    size_t spec = attach_nest(b, IFLA_AF_SPEC);
    size_t inet6 = attach_nest(b, AF_INET6);
    attach_attr(b, IFLA_INET6_ADDR_GEN_MODE, &none, sizeof none);
    attach_nest_end(b, inet6);
    attach_nest_end(b, spec);
}

static void add_proxy_arp(struct attach_batch *b, int index) {
    struct ifinfomsg head = {.ifi_family = AF_UNSPEC, .ifi_index = index};
    attach_batch_add(b, "enable proxy ARP", RTM_SETLINK, 0, &head, sizeof head);
    size_t spec = attach_nest(b, IFLA_AF_SPEC);
    size_t inet = attach_nest(b, AF_INET);
    size_t conf = attach_nest(b, IFLA_INET_CONF);
    attach_attr_u32(b, IPV4_DEVCONF_FORWARDING, 1); /* on this link, whatever the host does */
    attach_attr_u32(b, IPV4_DEVCONF_PROXY_ARP, 1);
    attach_attr_u32(b, IPV4_DEVCONF_SEND_REDIRECTS, 0);
    attach_attr_u32(b, IPV4_DEVCONF_ACCEPT_SOURCE_ROUTE, 0); /* our rules see only its first stop */
    /* Our rules have looked at the source of each packet: routing need not do it again. */
    attach_attr_u32(b, IPV4_DEVCONF_RP_FILTER, 0);
    attach_attr_u32(b, IPV4_DEVCONF_ACCEPT_LOCAL, 1);
    attach_nest_end(b, conf);
    attach_nest_end(b, inet);
    attach_nest_end(b, spec);
}

/* The default would hold the first answer back by up to 0.8 s. */
static void add_proxy_delay(struct attach_batch *b, int index) {
    struct ndtmsg head = {.ndtm_family = AF_INET};
    uint64_t none = 0;
    attach_batch_add(b, "set the ARP delay", RTM_SETNEIGHTBL, NLM_F_REPLACE, &head, sizeof head);
    attach_attr_str(b, NDTA_NAME, "arp_cache");
    size_t parms = attach_nest(b, NDTA_PARMS);
    attach_attr_u32(b, NDTPA_IFINDEX, (uint32_t) index);
    attach_attr(b, NDTPA_PROXY_DELAY, &none, sizeof none);
    attach_nest_end(b, parms);
}

/* Without a gateway the task asks for each address that it wants to reach. */
static unsigned arp_flags(const Orlop__SandboxLink *l) {
    return l->gateway ? IFF_NOARP : 0;
}

static void add_neighbour(struct attach_batch *b, int index, uint32_t address, struct mac theirs) {
    struct ndmsg head = {.ndm_family = AF_INET, .ndm_ifindex = index, .ndm_state = NUD_PERMANENT};
    attach_batch_add(b, "add a neighbour entry", RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE, &head,
                     sizeof head);
    attach_attr_u32(b, NDA_DST, htonl(address));
    attach_attr(b, NDA_LLADDR, &theirs, sizeof theirs);
}

static void add_host_route(struct attach_batch *b, const Orlop__SandboxLink *l, int index,
                           uint16_t flags) {
    struct rtmsg head = {
        .rtm_family = AF_INET,
        .rtm_dst_len = 32,
        .rtm_table = RT_TABLE_MAIN,
        .rtm_protocol = RTPROT_STATIC,
        .rtm_scope = RT_SCOPE_LINK,
        .rtm_type = RTN_UNICAST,
    };
    attach_batch_add(b, "add the host route", RTM_NEWROUTE, flags, &head, sizeof head);
    attach_attr_u32(b, RTA_DST, htonl(l->address));
    attach_attr_u32(b, RTA_OIF, (uint32_t) index);
}

/* The host asks its tasks by the address of their own gateway. The kernel would take the first one that it
 * finds, on a machine without a network that of another app's gateway: when that app goes, so do
 * the connections. While the gateway is being repaired there is no such address: any other will do. */
static void prefer_gateway(int netlink, const Orlop__SandboxLink *l, int index) {
    struct attach_batch b;
    attach_batch_init(&b);
    add_host_route(&b, l, index, NLM_F_REPLACE);
    attach_attr_u32(&b, RTA_PREFSRC, htonl(l->gateway));
    (void) !attach_batch_run(&b, netlink, NULL);
}

/* The kernel takes IPv6 off a link whose MTU is below its minimum of 1280. */
static bool have_ipv6(const Orlop__SandboxLink *l) {
    return (!l->mtu || l->mtu >= 1280) && access("/proc/net/if_inet6", F_OK) == 0;
}

/* What leaves by a device, BYTES a second: whoever sends waits, and nothing is dropped that is not in a hurry. */
static int hold_back(int netlink, int index, uint64_t bytes, struct err *err) {
    struct tcmsg head = {.tcm_family = AF_UNSPEC, .tcm_ifindex = index, .tcm_parent = TC_H_ROOT};
    uint64_t at_once = bytes / 100 > 128 << 10 ? bytes / 100 : 128 << 10;
    if (at_once > 64 << 20) at_once = 64 << 20;
    struct tc_tbf_qopt q = {.rate = {.linklayer = TC_LINKLAYER_ETHERNET,
                                     .rate = bytes > UINT32_MAX ? UINT32_MAX : (uint32_t) bytes},
                            .limit = (uint32_t) (2 * at_once)};
    struct attach_batch b;
    attach_batch_init(&b);
    attach_batch_add(&b, "limit the link's bandwidth (requires the sch_tbf module)", RTM_NEWQDISC,
                     NLM_F_CREATE | NLM_F_REPLACE, &head, sizeof head);
    attach_attr_str(&b, TCA_KIND, "tbf");
    size_t options = attach_nest(&b, TCA_OPTIONS);
    attach_attr(&b, TCA_TBF_PARMS, &q, sizeof q);
    attach_attr_u32(&b, TCA_TBF_BURST, (uint32_t) at_once);
    if (bytes > UINT32_MAX) attach_attr(&b, TCA_TBF_RATE64, &bytes, sizeof bytes);
    attach_nest_end(&b, options);
    return attach_batch_run(&b, netlink, err);
}

static int set_up_host(int netlink, const Orlop__SandboxLink *l, struct err *err) {
    int index = index_of(netlink, l->host_name, err);
    if (index < 0) return index;
    /* Before it is up, which is when the fast path looks whether it has a limit. */
    int r = l->bytes ? hold_back(netlink, index, l->bytes, err) : 0;
    struct link6 v6 = {0};
    if (r == 0 && *l->address6) r = parse_link6(l, &v6, err);
    if (r < 0) return r;
    struct attach_batch b;
    attach_batch_init(&b);
    if (have_ipv6(l)) add_no_ipv6(&b, index);
    add_proxy_arp(&b, index);
    add_proxy_delay(&b, index);
    /* In this order: the agent repairs a link that is up and does not forward, and a route that is
     * missing where a neighbour is. */
    add_up(&b, index, arp_flags(l));
    /* No NLM_F_REPLACE: somebody else's route to this address is a mistake to be told. */
    add_host_route(&b, l, index, NLM_F_CREATE | NLM_F_EXCL);
    if (v6.address.v6) add_peer6(&b, index, &v6.address, task_mac(l));
    add_neighbour(&b, index, l->address, task_mac(l));
    r = attach_batch_run(&b, netlink, err);
    if (r == 0 && l->gateway) prefer_gateway(netlink, l, index);
    return r;
}

/* Who has its descriptor speaks for the task. */
static int set_up_tap(int netlink, const Orlop__SandboxLink *l, struct err *err) {
    int index = index_of(netlink, l->host_name, err);
    if (index < 0) return index;
    struct ifinfomsg head = {.ifi_family = AF_UNSPEC, .ifi_index = index};
    struct mac ours = host_mac(l->address);
    struct attach_batch b;
    attach_batch_init(&b);
    attach_batch_add(&b, "put the tap into its network", RTM_SETLINK, 0, &head, sizeof head);
    attach_attr_u32(&b, IFLA_GROUP, l->group);
    attach_attr(&b, IFLA_ADDRESS, &ours, sizeof ours);
    if (l->mtu) attach_attr_u32(&b, IFLA_MTU, l->mtu);
    int r = attach_batch_run(&b, netlink, err);
    return r < 0 ? r : set_up_host(netlink, l, err);
}

/* --- inside --- */

static uint32_t net_mask(uint32_t prefix_len) {
    return prefix_len == 0 ? 0 : ~UINT32_C(0) << (32 - prefix_len);
}

static void add_address(struct attach_batch *b, const Orlop__SandboxLink *l, int index) {
    struct ifaddrmsg head = {.ifa_family = AF_INET,
                             .ifa_prefixlen = (uint8_t) l->prefix_len,
                             .ifa_index = (uint32_t) index};
    attach_batch_add(b, "assign the IP address", RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, &head,
                     sizeof head);
    /* add_routes has its own: all neighbours behind the gateway */
    if (l->gateway) attach_attr_u32(b, IFA_FLAGS, IFA_F_NOPREFIXROUTE);
    attach_attr_u32(b, IFA_LOCAL, htonl(l->address));
    attach_attr_u32(b, IFA_ADDRESS, htonl(l->address));
    if (l->prefix_len < 31)
        attach_attr_u32(b, IFA_BROADCAST, htonl(l->address | ~net_mask(l->prefix_len)));
}

/* VIA: 0 = on the link itself. */
static void add_route(struct attach_batch *b, int index, uint32_t net, uint32_t prefix_len,
                      uint32_t via) {
    struct rtmsg head = {
        .rtm_family = AF_INET,
        .rtm_dst_len = (uint8_t) prefix_len,
        .rtm_table = RT_TABLE_MAIN,
        .rtm_protocol = RTPROT_BOOT,
        .rtm_scope = via ? RT_SCOPE_UNIVERSE : RT_SCOPE_LINK,
        .rtm_type = RTN_UNICAST,
    };
    attach_batch_add(b, "add the route to the gateway", RTM_NEWROUTE, NLM_F_CREATE | NLM_F_EXCL,
                     &head, sizeof head);
    if (prefix_len) attach_attr_u32(b, RTA_DST, htonl(net));
    if (via) attach_attr_u32(b, RTA_GATEWAY, htonl(via));
    attach_attr_u32(b, RTA_OIF, (uint32_t) index);
}

/* Everything is behind the gateway, or two nets. The neighbours are, too, as nobody else is on the link. */
static void add_routes(struct attach_batch *b, const Orlop__SandboxLink *l, int index) {
    add_route(b, index, l->gateway, 32, 0);
    if (l->prefix_len < 32)
        add_route(b, index, l->address & net_mask(l->prefix_len), l->prefix_len, l->gateway);
    if (l->default_route)
        add_route(b, index, 0, 0, l->gateway);
    else if (l->route_prefix_len)
        add_route(b, index, l->route, l->route_prefix_len, l->gateway);
}

/* Without ARP the kernel would address a broadcast to the link's own MAC address (multicast.h). */
static int enable_broadcast(int netlink, const Orlop__SandboxLink *l, int index, struct err *err) {
    static const struct mac everyone = {{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}};
    struct attach_batch b;
    attach_batch_init(&b);
    add_neighbour(&b, index, INADDR_BROADCAST, everyone);
    if (l->prefix_len < 31)
        add_neighbour(&b, index, l->address | ~net_mask(l->prefix_len), everyone);
    return attach_batch_run(&b, netlink, err);
}

static int set_up_inside(int netlink, const Orlop__SandboxLink *l, struct err *err) {
    int index = index_of(netlink, l->name, err);
    if (index < 0) return index;
    struct attach_batch b;
    attach_batch_init(&b);
    if (have_ipv6(l)) add_no_ipv6(&b, index);
    add_address(&b, l, index);
    add_up(&b, index, arp_flags(l));
    if (l->gateway) add_neighbour(&b, index, l->gateway, host_mac(l->address));
    if (l->gateway) add_routes(&b, l, index);
    int r = attach_batch_run(&b, netlink, err);
    if (r == 0 && l->gateway) r = enable_broadcast(netlink, l, index, err);
    if (r == 0 && *l->address6) r = set_up_inside6(netlink, l, index, err);
    /* A guest would hold itself back. */
    return r == 0 && l->bytes && !l->device ? hold_back(netlink, index, l->bytes, err) : r;
}

/* --- macvlan --- */

/* Under its unique host name: some kernels reject a name that the host also has. */
static int make_macvlan(int host, const Orlop__SandboxLink *l, struct err *err) {
    int parent = index_of(host, l->macvlan_parent, NULL);
    if (parent < 0)
        return err_say(err, parent, "macvlan parent: this node has no interface %s",
                       l->macvlan_parent);
    auto_fd int netns = own_namespace(err);
    if (netns < 0) return netns;
    struct ifinfomsg head = {.ifi_family = AF_UNSPEC};
    struct mac mac = task_mac(l);
    struct attach_batch b;
    attach_batch_init(&b);
    attach_batch_add(&b, "create the macvlan device", RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, &head,
                     sizeof head);
    attach_attr_str(&b, IFLA_IFNAME, l->host_name);
    attach_attr_u32(&b, IFLA_LINK, (uint32_t) parent);
    attach_attr_u32(&b, IFLA_NET_NS_FD, (uint32_t) netns);
    attach_attr(&b, IFLA_ADDRESS, &mac, sizeof mac);
    if (l->mtu) attach_attr_u32(&b, IFLA_MTU, l->mtu);
    size_t info = attach_nest(&b, IFLA_LINKINFO);
    attach_attr_str(&b, IFLA_INFO_KIND, "macvlan");
    size_t data = attach_nest(&b, IFLA_INFO_DATA);
    attach_attr_u32(&b, IFLA_MACVLAN_MODE, l->macvlan_mode);
    attach_nest_end(&b, data);
    attach_nest_end(&b, info);
    return attach_batch_run(&b, host, err);
}

static int enable_setting(const char *family, const char *link, const char *setting,
                          struct err *err) {
    char path[96];
    snprintf(path, sizeof path, "/proc/sys/net/%s/conf/%s/%s", family, link, setting);
    int r = fd_write_file(AT_FDCWD, path, "1");
    return r < 0 && r != -ENOENT ? err_set(err, r, "cannot write %s", path) : 0;
}

/* The kernel deletes the previous container's device, which has the same MAC address, asynchronously. */
static int bring_macvlan_up(int inside, const Orlop__SandboxLink *l, int index, struct err *err) {
    enum { TRIES = 500, RETRY_MS = 20 };
    for (int i = 0; i < TRIES; i++) {
        struct attach_batch b;
        attach_batch_init(&b);
        add_up(&b, index, 0);
        int r = attach_batch_run(&b, inside, NULL);
        if (r != -EADDRINUSE) return r < 0 ? err_set(err, r, "cannot bring the link up") : 0;
        (void) poll(NULL, 0, RETRY_MS);
    }
    return err_say(err, -EADDRINUSE, "its MAC address is already in use on %s", l->macvlan_parent);
}

static int attach_macvlan(int host, int inside, const Orlop__SandboxLink *l, struct err *err) {
    int r = make_macvlan(host, l, err);
    int index = r < 0 ? r : index_of(inside, l->host_name, err);
    if (index < 0) return index;
    struct ifinfomsg head = {.ifi_family = AF_UNSPEC, .ifi_index = index};
    Orlop__SandboxLink on_link = *l;
    on_link.gateway = 0; /* the subnet is reached directly */
    struct attach_batch b;
    attach_batch_init(&b);
    attach_batch_add(&b, "rename the link", RTM_SETLINK, 0, &head, sizeof head);
    attach_attr_str(&b, IFLA_IFNAME, l->name);
    add_address(&b, &on_link, index);
    r = attach_batch_run(&b, inside, err);
    /* Switches must learn that the address has moved, and router advertisements must not add a public one. */
    if (r == 0) r = enable_setting("ipv4", l->name, "arp_notify", err);
    if (r == 0) r = enable_setting("ipv6", l->name, "disable_ipv6", err);
    if (r == 0) r = bring_macvlan_up(inside, l, index, err);
    if (r < 0 || !l->default_route) return r;
    attach_batch_init(&b);
    add_route(&b, index, 0, 0, l->gateway);
    return attach_batch_run(&b, inside, err);
}

/* --- all links --- */

static int bring_lo_up(int netlink, struct err *err) {
    struct attach_batch b;
    attach_batch_init(&b);
    add_up(&b, 1, 0); /* lo is the first of every namespace */
    return attach_batch_run(&b, netlink, err);
}

static int check_link(const Orlop__SandboxLink *l, struct err *err) {
    if (!l->host_name[0] || strlen(l->host_name) >= IFNAMSIZ || !l->name[0] ||
        strlen(l->name) >= IFNAMSIZ)
        return err_say(err, -EINVAL, "invalid link names \"%s\", \"%s\"", l->host_name, l->name);
    bool routed = l->default_route || l->route_prefix_len;
    if (l->address == 0 || l->prefix_len > 32 || l->route_prefix_len > 32 ||
        (routed && l->gateway == 0))
        return err_say(err, -EINVAL, "link %s has no usable address", l->name);
    return 0;
}

/* The host's end is up before the other one, and drops what it is to send until a worker of the kernel
 * has noticed that it has a carrier now: a first SYN would come again after a second. Who asks for the
 * carrier (linux 6.8) gets the answer behind that. */
static void await_carrier(int netlink, const Orlop__SandboxLink *l) {
    struct ethtool_value carrier = {.cmd = ETHTOOL_GLINK};
    struct ifreq r = {.ifr_data = (void *) &carrier};
    memcpy(r.ifr_name, l->host_name, strlen(l->host_name) + 1);
    (void) ioctl(netlink, SIOCETHTOOL, &r);
}

static int attach_one(const struct attach_host *host, int inside, const Orlop__SandboxLink *l,
                      struct err *err) {
    int r = check_link(l, err);
    if (r == 0 && l->tap) return set_up_tap(host->netlink, l, err);
    if (r == 0 && *l->macvlan_parent) return attach_macvlan(host->netlink, inside, l, err);
    if (r == 0 && l->device) {
        r = move_device(host->netlink, l, err);
    } else if (r == 0) {
        r = make_pair(host->netlink, l, err);
        if (r == 0) r = set_up_host(host->netlink, l, err);
    }
    if (r == 0) r = set_up_inside(inside, l, err);
    if (r == 0 && !l->device) await_carrier(host->netlink, l);
    return r;
}

int attach_links(const struct attach_host *host, Orlop__SandboxLink *const *links, size_t n,
                 struct err *err) {
    auto_fd int inside = open_netlink();
    if (inside < 0) return err_set(err, inside, "cannot open rtnetlink");
    int r = bring_lo_up(inside, err);
    for (size_t i = 0; r == 0 && i < n; i++) {
        r = attach_one(host, inside, links[i], err);
        if (r < 0) (void) err_wrap(err, r, "%s", links[i]->name);
    }
    return r;
}

/* A failure is ignored: the container may have disabled IPv6. */
static void renew_route6(int netlink, const Orlop__SandboxLink *l) {
    struct link6 v6;
    struct attach_batch b;
    if (!*l->address6 || parse_link6(l, &v6, NULL) < 0) return;
    attach_batch_init(&b);
    add_route6(&b, 0, &v6.route, &v6.gateway);
    (void) !attach_batch_run(&b, netlink, NULL);
}

/* The route to the gateway says which link it is. */
int attach_widen(Orlop__SandboxLink *const *links, size_t n, struct err *err) {
    auto_fd int inside = open_netlink();
    if (inside < 0) return err_set(err, inside, "cannot open rtnetlink");
    for (size_t i = 0; i < n; i++) {
        const Orlop__SandboxLink *l = links[i];
        if (*l->macvlan_parent) continue;
        renew_route6(inside, l);
        struct attach_batch b;
        attach_batch_init(&b);
        add_route(&b, 0, l->address & net_mask(l->prefix_len), l->prefix_len, l->gateway);
        int r = attach_batch_run(&b, inside, err);
        if (r < 0 && r != -EEXIST) return r;
    }
    return 0;
}

/* Its routes and neighbours go when it is down. */
static int clear_inside(int netlink, const Orlop__SandboxLink *l, struct err *err) {
    int index = index_of(netlink, l->name, err);
    if (index < 0) return index;
    struct ifinfomsg head = {.ifi_family = AF_UNSPEC, .ifi_index = index, .ifi_change = IFF_UP};
    struct ifaddrmsg first = {.ifa_family = AF_INET, .ifa_index = (uint32_t) index};
    struct mac ours = task_mac(l);
    struct attach_batch b;
    attach_batch_init(&b);
    attach_batch_add(&b, "take the link down", RTM_SETLINK, 0, &head, sizeof head);
    attach_batch_add(&b, "remove the IP address", RTM_DELADDR, 0, &first, sizeof first);
    attach_batch_add(&b, "set the MAC address", RTM_SETLINK, 0, &head, sizeof head);
    attach_attr(&b, IFLA_ADDRESS, &ours, sizeof ours);
    return attach_batch_run(&b, netlink, err);
}

int attach_readdress(Orlop__SandboxLink *const *links, size_t n, struct err *err) {
    auto_fd int inside = open_netlink();
    int r = inside < 0 ? err_set(err, inside, "cannot open rtnetlink") : 0;
    for (size_t i = 0; r == 0 && i < n; i++) r = clear_inside(inside, links[i], err);
    for (size_t i = 0; r == 0 && i < n; i++) {
        Orlop__SandboxLink device = *links[i];
        device.device = true;
        r = set_up_inside(inside, &device, err);
    }
    return r;
}
