// SPDX-License-Identifier: Apache-2.0
/* The functions of net.h for the host side of a task's link. They need no struct net. */
#include <errno.h>
#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <string.h>

#include "ifname.h"
#include "link_remove.h"
#include "net.h"
#include "proto/base/str.h"

void net_link_name(const char *sandbox, uint32_t network, char ret[static NET_IFNAME_MAX]) {
    static const char digits[] = "abcdefghijklmnopqrstuvwxyz234567";
    uint64_t hash = str_hash(sandbox, strlen(sandbox));
    uint64_t both[2] = {hash, network};
    hash = str_hash(both, sizeof both);
    memcpy(ret, "olv", 3);
    for (int i = 3; i < NET_IFNAME_MAX - 1; i++, hash >>= 5) ret[i] = digits[hash & 31];
    ret[NET_IFNAME_MAX - 1] = 0;
}

bool net_link_exists(const char *name) {
    return ifname_index(name) != 0;
}

static int parse_counters(const struct nlmsghdr *h, void *arg) {
    struct net_link_counters *ret = arg;
    const struct nlattr *a;
    if (mnl_nlmsg_get_payload_len(h) < sizeof(struct ifinfomsg)) return -EBADMSG;
    netlink_attrs(a, h, sizeof(struct ifinfomsg)) {
        if (mnl_attr_get_type(a) != IFLA_STATS64) continue;
        struct rtnl_link_stats64 s = {0}; /* its size depends on the kernel */
        size_t len = mnl_attr_get_payload_len(a);
        memcpy(&s, mnl_attr_get_payload(a), len < sizeof s ? len : sizeof s);
        *ret = (struct net_link_counters){{s.rx_bytes, s.rx_packets, s.rx_errors, s.rx_dropped},
                                          {s.tx_bytes, s.tx_packets, s.tx_errors, s.tx_dropped}};
        return 0;
    }
    return -EBADMSG;
}

int net_link_read_counters(const char *name, struct net_link_counters *ret) {
    alignas(struct nlmsghdr) char buf[256];
    struct netlink rt = {0};
    struct ifinfomsg *ifi;
    struct nlmsghdr *h = netlink_begin(buf, RTM_GETLINK, 0, sizeof *ifi, &ifi);
    mnl_attr_put_strz(h, IFLA_IFNAME, name);
    int r = netlink_open(&rt, NETLINK_ROUTE, NULL);
    if (r == 0) r = netlink_get(&rt, h, parse_counters, ret);
    netlink_close(&rt);
    return r;
}

int net_link_delete(const char *name, struct err *err) {
    unsigned index = ifname_index(name);
    int r = index ? link_remove(index) : 0;
    return r < 0 ? err_set(err, r, "cannot delete the link %s", name) : 0;
}
