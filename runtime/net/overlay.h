// SPDX-License-Identifier: Apache-2.0
/* The overlay network: the VXLAN device olx0, with a static IP route per remote address block, and a neighbour and
 * forwarding entry per node. There is no learning or flooding. Responses return through the entry node, using a
 * connection mark and a routing table per node.
 * Owns routes and rules of OVERLAY_PROTOCOL, tables OVERLAY_TABLE + n and marks OVERLAY_MARK + n. Runs on the event
 * loop. */
#ifndef ORLOP_NET_OVERLAY_H
#define ORLOP_NET_OVERLAY_H

#include "ifname.h"
#include "netlink.h"
#include "proto/base/buf.h"
#include "state.h"
#include "wireguard.h"

/* Reconciles the kernel with WANT, and appends repairs to LOG. */
must_use int overlay_ensure(struct netlink *rt, struct wireguard *wireguard,
                            const struct net__state *want, struct buf *log, struct err *err);
/* Applies only the difference from the loaded state OLD. */
must_use int overlay_apply_difference(struct netlink *rt, struct wireguard *wireguard,
                                      const struct net__state *old, const struct net__state *want,
                                      struct err *err);
/* Adds the entries of P, a peer in the loaded state S, again. */
must_use int overlay_restore_peer(struct netlink *rt, const struct net__state *s,
                                  const struct net__peer *p);
/* True if the MTU of the host's interface may have changed, so that overlay_ensure is needed. */
bool overlay_mtu_is_stale(const struct net__state *s);
/* The MTU of IPv6 routes to peers with WireGuard. */
uint32_t overlay_encrypted_mtu6(void);
must_use int overlay_remove(struct netlink *rt, struct err *err);

#endif
