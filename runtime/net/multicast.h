// SPDX-License-Identifier: Apache-2.0
/* IPv4 broadcast and multicast between the local tasks of a network; not for tenants. Networks are routed, so nftables
 * copies each such packet to every member. Members have numbered slots in a map, and one rule per slot serves all
 * networks: a task that starts or stops changes only set elements. No I/O. */
#ifndef ORLOP_RUNTIME_NET_MULTICAST_H
#define ORLOP_RUNTIME_NET_MULTICAST_H

#include "net.h"
#include "proto/base/buf.h"

enum { MULTICAST_MEMBERS_MAX = 1024 }; /* per network and node, like the ports of a bridge */

struct multicast_members {
    struct multicast_member {
        uint32_t network, address, slot;
    } * v; /* sorted by network, then address */
    size_t n, cap;
};

/* Zero-initialize it. */
struct multicast {
    struct multicast_members wanted, loaded;
    uint32_t *networks; /* the IDs of those that are no tenant's, sorted */
    size_t n_networks;
    uint32_t n_rules; /* slots that have a rule */
    bool pending;     /* `wanted` may differ from `loaded` */
};

void multicast_clear(struct multicast *m);
/* Both return 0 or -ENOMEM. */
must_use int multicast_apply(struct multicast *m, const struct net_view *view);
must_use int multicast_change(struct multicast *m, const struct net_change *change);

/* Write commands for a new table `ip orlop`, or for the changes since the last call of either. */
void multicast_write_all(struct multicast *m, struct buf *out);
void multicast_write_pending(struct multicast *m, struct buf *out);

#endif
