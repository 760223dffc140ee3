// SPDX-License-Identifier: Apache-2.0
/* runtime/net/link_remove.h - delete a link without waiting for all that the kernel does then.
 *
 * Role     a veth has gone after 1 to 3 ms, but its deletion returns after 15, a bridge's after 30 and
 *          more: the kernel waits until no processor looks at it any more. That wait is a thread's.
 * Thread   [any]
 */
#ifndef ORLOP_NET_LINK_REMOVE_H
#define ORLOP_NET_LINK_REMOVE_H

#include <stdint.h>

#include "netlink.h"

/* The request itself, which returns when the kernel is done with all of that. */
must_use int link_delete(struct netlink *rt, uint32_t index);
/* 0: nobody finds the link (any more), nor routes by it. Its addresses go a little later. */
must_use int link_remove(uint32_t index);
/* The same, and its addresses and its entries in /sys are gone too, also those of a veth's peer. */
must_use int link_remove_fully(uint32_t index);

#endif
