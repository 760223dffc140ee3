// SPDX-License-Identifier: Apache-2.0
#include "reinject.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_addr.h>
#include <linux/if_link.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <linux/veth.h>
#include <string.h>

#include "ifname.h"
#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "state.h"

#define OUT REINJECT_OUT
enum {
    HOP = 0xa9fe4f52,        /* REINJECT_HOP */
    ADDRESS = HOP - 1,       /* a device needs an address to pass rp_filter */
    WHOLE_DATAGRAMS = 65535, /* first packets arrive reassembled */
};
const uint8_t reinject_in_mac[6] = {0x02, 0x4f, 0x52, 0, 0, 1};

bool reinject_is_device(const char *name) {
    return str_eq(name, OUT) || str_eq(name, REINJECT_IN);
}

/* An existing object is correct, because only Orlop uses these names and addresses. */
static int create_unless_exists(struct netlink *rt, struct nlmsghdr *h, bool *ret_new) {
    int r = netlink_talk(rt, h);
    if (r == 0) *ret_new = true;
    return r == -EEXIST ? 0 : r;
}

static void put_addr_gen_mode_none(struct nlmsghdr *h) {
    struct nlattr *spec = mnl_attr_nest_start(h, IFLA_AF_SPEC);
    struct nlattr *inet6 = mnl_attr_nest_start(h, AF_INET6);
    mnl_attr_put_u8(h, IFLA_INET6_ADDR_GEN_MODE, IN6_ADDR_GEN_MODE_NONE);
    mnl_attr_nest_end(h, inet6);
    mnl_attr_nest_end(h, spec);
}

static int create_veth_pair(struct netlink *rt, bool *ret_new) {
    alignas(struct nlmsghdr) char buf[1024];
    struct ifinfomsg *ifi;
    struct nlmsghdr *h =
        netlink_begin(buf, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, sizeof *ifi, &ifi);
    mnl_attr_put_strz(h, IFLA_IFNAME, OUT);
    mnl_attr_put_u32(h, IFLA_GROUP, NET__GROUP_BASE);
    mnl_attr_put_u32(h, IFLA_MTU, WHOLE_DATAGRAMS);
    struct nlattr *info = mnl_attr_nest_start(h, IFLA_LINKINFO);
    mnl_attr_put_strz(h, IFLA_INFO_KIND, "veth");
    struct nlattr *data = mnl_attr_nest_start(h, IFLA_INFO_DATA);
    struct nlattr *peer = mnl_attr_nest_start(h, VETH_INFO_PEER);
    memset(mnl_nlmsg_get_payload_tail(h), 0, sizeof *ifi);
    h->nlmsg_len += (uint32_t) sizeof *ifi;
    mnl_attr_put_strz(h, IFLA_IFNAME, REINJECT_IN);
    mnl_attr_put_u32(h, IFLA_GROUP, NET__GROUP_BASE);
    mnl_attr_put_u32(h, IFLA_MTU, WHOLE_DATAGRAMS);
    mnl_attr_put(h, IFLA_ADDRESS, sizeof reinject_in_mac, reinject_in_mac);
    mnl_attr_nest_end(h, peer);
    mnl_attr_nest_end(h, data);
    mnl_attr_nest_end(h, info);
    return create_unless_exists(rt, h, ret_new);
}

static int bring_up(struct netlink *rt, const char *name) {
    alignas(struct nlmsghdr) char buf[256];
    struct ifinfomsg *ifi;
    struct nlmsghdr *h = netlink_begin(buf, RTM_NEWLINK, 0, sizeof *ifi, &ifi);
    ifi->ifi_index = (int) ifname_index(name);
    ifi->ifi_flags = ifi->ifi_change = IFF_UP;
    return netlink_talk(rt, h);
}

static int disable_ipv6_link_local(struct netlink *rt, const char *name) {
    alignas(struct nlmsghdr) char buf[256];
    struct ifinfomsg *ifi;
    struct nlmsghdr *h = netlink_begin(buf, RTM_SETLINK, 0, sizeof *ifi, &ifi);
    ifi->ifi_index = (int) ifname_index(name);
    put_addr_gen_mode_none(h);
    int r = netlink_talk(rt, h);
    return r == -EAFNOSUPPORT || r == -EOPNOTSUPP ? 0 : r; /* a host without IPv6 */
}

static int add_address(struct netlink *rt, bool *ret_new) {
    int r = netlink_add_address(rt, ifname_index(REINJECT_IN), ADDRESS);
    if (r == 0) *ret_new = true;
    return r == -EEXIST ? 0 : r;
}

static int add_neighbour(struct netlink *rt, bool *ret_new) {
    alignas(struct nlmsghdr) char buf[256];
    struct ndmsg *nd;
    struct nlmsghdr *h =
        netlink_begin(buf, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_EXCL, sizeof *nd, &nd);
    nd->ndm_family = AF_INET;
    nd->ndm_ifindex = (int) ifname_index(OUT);
    nd->ndm_state = NUD_PERMANENT;
    mnl_attr_put_u32(h, NDA_DST, htonl(HOP));
    mnl_attr_put(h, NDA_LLADDR, sizeof reinject_in_mac, reinject_in_mac);
    return create_unless_exists(rt, h, ret_new);
}

/* Uses a gateway, or the kernel would resolve the packet's own destination on the link. */
static int add_route(struct netlink *rt, bool *ret_new) {
    alignas(struct nlmsghdr) char buf[256];
    struct rtmsg *m;
    struct nlmsghdr *h = netlink_begin(buf, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_EXCL, sizeof *m, &m);
    m->rtm_family = AF_INET;
    m->rtm_dst_len = 32;
    m->rtm_table = RT_TABLE_MAIN;
    m->rtm_protocol = RTPROT_BOOT;
    m->rtm_scope = RT_SCOPE_UNIVERSE;
    m->rtm_type = RTN_UNICAST;
    m->rtm_flags = RTNH_F_ONLINK;
    mnl_attr_put_u32(h, RTA_DST, htonl(HOP));
    mnl_attr_put_u32(h, RTA_GATEWAY, htonl(HOP));
    mnl_attr_put_u32(h, RTA_OIF, ifname_index(OUT));
    return create_unless_exists(rt, h, ret_new);
}

/* Any source address can arrive on this device. Loose mode (2) only requires a route to it, and
 * overrides a strict setting for `all`. */
static int set_sysctls(void) {
    int r = fd_write_file(AT_FDCWD, "/proc/sys/net/ipv4/conf/" REINJECT_IN "/rp_filter", "2");
    if (r < 0) return r;
    return fd_write_file(AT_FDCWD, "/proc/sys/net/ipv4/conf/" REINJECT_IN "/forwarding", "1");
}

int reinject_ensure_veth_pair(struct netlink *rt, struct buf *log, struct err *err) {
    bool is_new = false;
    int r = create_veth_pair(rt, &is_new);
    if (r == 0 && is_new) r = disable_ipv6_link_local(rt, OUT);
    if (r == 0 && is_new) r = disable_ipv6_link_local(rt, REINJECT_IN);
    if (r == 0) r = set_sysctls();
    if (r == 0) r = bring_up(rt, OUT);
    if (r == 0) r = bring_up(rt, REINJECT_IN);
    if (r == 0) r = add_address(rt, &is_new);
    if (r == 0) r = add_neighbour(rt, &is_new);
    if (r == 0) r = add_route(rt, &is_new);
    if (r < 0) return err_set(err, r, "cannot make the devices " OUT " and " REINJECT_IN);
    if (is_new) buf_printf(log, "%sdevice " REINJECT_IN, log->len ? "; " : "");
    return 0;
}
