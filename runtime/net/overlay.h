// SPDX-License-Identifier: Apache-2.0
/* runtime/net/overlay.h - the way to tasks on other machines: one VXLAN device, and routes.
 *
 * Role     each part of a network that lives elsewhere has a route by that machine, which has one
 *          neighbour entry and one forwarding entry: nothing is learnt and nothing is flooded. What
 *          came in by another machine for a task of this one goes back by it: nftables keeps its
 *          number in the connection's mark, and a rule and a table of routes for each machine do the
 *          rest.
 *          overlay_ensure() compares the kernel with what is wanted, overlay_change() does what is
 *          different between two states.
 * Thread   [loop]
 * Owns     the device "olx0"; routes and rules of protocol OVERLAY_PROTOCOL, tables of routes
 *          OVERLAY_TABLE + n, marks OVERLAY_MARK + n.
 * See      README.md
 */
#ifndef ORLOP_NET_OVERLAY_H
#define ORLOP_NET_OVERLAY_H

#include "names.h"
#include "netlink.h"
#include "runtime/base/buf.h"
#include "state.h"
#include "wireguard.h"

/* Make the kernel what WANT says, whatever is there. What had to be made is appended to LOG. */
must_use int overlay_ensure(struct netlink *rt, struct wireguard *wireguard,
                            const struct net__state *want, struct buf *log, struct err *err);
/* From OLD, which is what is there, to WANT. */
must_use int overlay_change(struct netlink *rt, struct wireguard *wireguard,
                            const struct net__state *old, const struct net__state *want,
                            struct err *err);
must_use int overlay_remove(struct netlink *rt, struct err *err);

#endif
