// SPDX-License-Identifier: Apache-2.0
/* Completes the NAT information in a node's Hello. No I/O. */
#ifndef ORLOP_SCHEDULER_SESSION_NAT_H
#define ORLOP_SCHEDULER_SESSION_NAT_H

#include "scheduler/state/state.h"

/* Replaces INV->nat, in A. Of the node's own claims only a configured endpoint is kept. SOURCE is the IPv4 source
 * address of its connection, or 0. -ENOMEM. */
must_use int nat_detect_public_address(const struct state *s, const char *node, uint32_t source,
                                       struct arena *a, Orlop__Inventory *inv);

static inline bool nat_shares_address(const Orlop__Inventory *inv) {
    return inv->nat && inv->nat->shares_address;
}

#endif
