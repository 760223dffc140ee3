// SPDX-License-Identifier: Apache-2.0
/* Updates the fast path's maps of networks, services and nodes. Runs on the event loop. */
#ifndef ORLOP_NET_FASTPATH_MAPS_H
#define ORLOP_NET_FASTPATH_MAPS_H

#include "fastpath.h"

/* Applies the difference. Entries that do not fit fall back to nftables. */
void fastpath__sync_maps(struct fastpath *f, const struct net__state *old,
                         const struct net__state *want);

#endif
