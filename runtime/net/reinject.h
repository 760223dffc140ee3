// SPDX-License-Identifier: Apache-2.0
/* Applies the host firewall's input rules to published ports, which DNAT would bypass. A connection's first packet
 * traverses the `input` chains untranslated. If accepted, it is reinjected through the devices ola0 (out) and ola1
 * (in) and translated. Later packets follow conntrack, and the container sees the client's address. Runs on the
 * event loop. */
#ifndef ORLOP_RUNTIME_NET_REINJECT_H
#define ORLOP_RUNTIME_NET_REINJECT_H

#include "netlink.h"
#include "proto/base/buf.h"
#include "proto/model/ipv6.h"

#define REINJECT_OUT "ola0"
#define REINJECT_IN "ola1"
#define REINJECT_HOP "169.254.79.82" /* unassigned next hop on ola0 */
#define REINJECT_HOP6 IPV6_POOL_PREFIX ":ffff:2::1"
enum { REINJECT_MARK = 0x4f000000 }; /* marks a first packet for the input chains */

/* Make what is missing; noted in LOG. */
must_use int reinject_ensure_veth_pair(struct netlink *rt, struct buf *log, struct err *err);
extern const uint8_t reinject_in_mac[6];
bool reinject_is_device(const char *name);

#endif
