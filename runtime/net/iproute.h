// SPDX-License-Identifier: Apache-2.0
/* IP routes of IPROUTE_PROTOCOL, and subnet conflict checks. Each network gets an unreachable route, so that traffic
 * to a missing task fails instead of taking the default route, unless the host has its own route into the subnet.
 * Isolation does not depend on these routes. Runs on the event loop. */
#ifndef ORLOP_RUNTIME_NET_IPROUTE_H
#define ORLOP_RUNTIME_NET_IPROUTE_H

#include "netlink.h"
#include "proto/base/buf.h"
#include "state.h"

enum {
    IPROUTE_PROTOCOL = 79, /* 'O' */
    /* Shorter prefixes count as default routes, like a VPN's two halves. */
    IPROUTE_WIDEST = 8,
};

/* Make what is missing, remove what no network of WANT has any more. What had to be made is
 * appended to LOG as "a; b". */
must_use int iproute_ensure(struct netlink *rt, const struct net__state *want, struct buf *log,
                            struct err *err);
must_use int iproute_remove(struct netlink *rt, struct err *err);

/* The parts of the task pool where the host has routes of its own; see net_config. */
must_use int iproute_find_reached(struct netlink *rt, const struct net_config *cfg,
                                  struct net_reached *ret, struct err *err);

/* The route to a task, as attach made it. GATEWAY 0: none. -EEXIST: it is there. */
must_use int iproute_add_task(struct netlink *rt, uint32_t link, uint32_t address,
                              uint32_t gateway);

/* Returns -EADDRINUSE, naming the device, if the host has an address or IP route in SUBNET. Ignores Orlop's own, and
 * routes wider than WIDEST. */
must_use int iproute_check_free(struct netlink *rt, uint32_t subnet, uint32_t prefix_len,
                                uint32_t widest, struct err *err);

#endif
