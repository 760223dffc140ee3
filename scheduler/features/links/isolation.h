// SPDX-License-Identifier: Apache-2.0
/* Decides which end of each blocked link counts as isolated. Pure.
 * It is the end with more blocked links, and both ends on a tie. For apps with routes, blocked links to route nodes
 * count first. If that leaves no node, the side of the lowest node number is not isolated. */
#ifndef ORLOP_SCHEDULER_FEATURES_LINKS_ISOLATION_H
#define ORLOP_SCHEDULER_FEATURES_LINKS_ISOLATION_H

#include "scheduler/state/state.h"

struct blocked_link {
    const struct node *from, *to;
};

/* A link may be listed in both directions. The result is in A; NULL: out of memory. */
Orlop__BlockedLinks *isolation_find_isolated_nodes(const struct state *s,
                                                   const struct blocked_link *links, size_t n,
                                                   struct arena *a);

#endif
