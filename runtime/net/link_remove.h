// SPDX-License-Identifier: Apache-2.0
/* Fast link deletion, from any thread. A link disappears in 1 to 3 ms, but the call takes 15 to 30 ms or more
 * because of RCU, so a background thread waits for it. */
#ifndef ORLOP_NET_LINK_REMOVE_H
#define ORLOP_NET_LINK_REMOVE_H

#include <stdint.h>

#include "netlink.h"

/* Deletes synchronously. */
must_use int link_delete(struct netlink *rt, uint32_t index);
/* Returns once the link and its IP routes are gone. Its addresses follow shortly. */
must_use int link_remove(uint32_t index);
/* Like link_remove, but also waits for its addresses and /sys entries, and those of a veth's peer. */
must_use int link_remove_and_await_cleanup(uint32_t index);

#endif
