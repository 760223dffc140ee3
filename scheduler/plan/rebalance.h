// SPDX-License-Identifier: Apache-2.0
/* Finds tasks to move to nodes that have joined or returned; this never happens automatically. Only tasks that can
 * move without downtime qualify: no local data, no shared namespaces. At most REBALANCE_MAX moves per call. Pure. */
#ifndef ORLOP_SCHEDULER_PLAN_REBALANCE_H
#define ORLOP_SCHEDULER_PLAN_REBALANCE_H

#include "scheduler/state/state.h"

enum { REBALANCE_MAX = 256 };

/* Allocates *RET in A; its strings are borrowed from S. Returns 0 or -ENOMEM. */
must_use int rebalance_find_moves(const struct state *s, struct arena *a, Orlop__NodeMove ***ret,
                                  size_t *ret_n);

#endif
