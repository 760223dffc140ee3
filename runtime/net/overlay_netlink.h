// SPDX-License-Identifier: Apache-2.0
/* The netlink requests used by overlay.c. Runs on the event loop. */
#ifndef ORLOP_NET_OVERLAY_NETLINK_H
#define ORLOP_NET_OVERLAY_NETLINK_H

#include "netlink.h"
#include "state.h"

/* The VXLAN device. -EEXIST: there is one of that name. */
must_use int overlay__create_vxlan_device(struct netlink *rt, const struct net_own *own,
                                          uint32_t mtu);
/* Configures and brings up the VXLAN or WireGuard device NAME. V6 also enables IPv6. */
must_use int overlay__configure_device(struct netlink *rt, const char *name, uint32_t group,
                                       uint32_t mtu, bool v6);
must_use int overlay__add_address(struct netlink *rt, const char *name, uint32_t address);

struct overlay__device {
    uint32_t index, mtu; /* index 0: there is none */
    uint32_t id;         /* 0: it is no VXLAN device */
    struct host_ip local;
    uint16_t port;
    uint8_t mac[6];
};
must_use int overlay__query_device(struct netlink *rt, struct overlay__device *ret);

/* These add or replace an entry (rules: -EEXIST), or delete it if ADD is false. THROUGH is the outgoing device; 0 =
 * normal routing. */
must_use int overlay__change_fdb_entry(struct netlink *rt, bool add, uint32_t link,
                                       uint32_t through, const struct net__peer *p);
must_use int overlay__change_arp_entry(struct netlink *rt, bool add, uint32_t link,
                                       const struct net__peer *p);

struct overlay__route {
    uint32_t table, subnet, prefix_len, via;
    uint32_t mtu; /* 0 = the device's */
};
must_use int overlay__route(struct netlink *rt, bool add, uint32_t link, uint32_t source,
                            const struct overlay__route *r);

struct overlay__rule {
    uint32_t place;     /* rule priority */
    uint8_t action;     /* FR_ACT_* */
    bool invert, local; /* local: match only this host's own packets */
    uint32_t mark, mask, table, target;
    bool v6;
};
must_use int overlay__rule(struct netlink *rt, bool add, const struct overlay__rule *r);

/* One message: arbitrary input is safe (fuzzed). -EBADMSG: none of ours. */
must_use int overlay__parse_route(const struct nlmsghdr *h, struct overlay__route *ret);
must_use int overlay__parse_rule(const struct nlmsghdr *h, struct overlay__rule *ret);
void overlay__parse_device(const struct nlmsghdr *h, struct overlay__device *ret);

#endif
