// SPDX-License-Identifier: Apache-2.0
/* Placement index: picks the same node as place_search() without scanning every node. Tests compare the two.
 * Each class of equivalent nodes has a tree (fit_nodes.h) that persists across plans. For the current service, each
 * zone has a heap of classes, and the zones form another heap. Stored scores are optimistic: if the top one proves
 * accurate, that node is the best; otherwise it is corrected and sifts down.
 * Switching services costs O(classes), plus the service's own nodes that reach the top, plus O(matching nodes) for a
 * preference. Each replica then costs O(log nodes).
 * Event loop only. The state owns the index (state/derived.h), which is built on demand. */
#ifndef ORLOP_SCHEDULER_PLAN_FIT_H
#define ORLOP_SCHEDULER_PLAN_FIT_H

#include "place_node.h"

/* P must have loads. -ENOSPC: no node that is up fits; -EAGAIN: place_search() has the reason; -ENOMEM. */
must_use int fit_pick(const struct place *p, const struct node **ret);
/* The record that P fits on no node (fit_misses.h), or NULL. Valid until the next fit_pick() or apply. */
struct fit_miss *fit_find_cached_failure(const struct place *p);

#endif
