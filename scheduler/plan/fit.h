// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/fit.h - the node that the plain search picks, without a look at every node.
 *
 * Role     nodes stand in trees, one for each class of equal nodes (fit_nodes.h), which last from plan to plan. For the service
 *          at hand the classes stand in heaps, one for each zone, and the zones in another. What a heap or a leaf holds is never
 *          worse than the truth: who is at the top, and is as good as it says, is the best. Else it gets its true worth and
 *          sinks. So only nodes that come to the top are looked at, be it for one replica or for thousands.
 * Thread   [loop].
 * Owns     nothing: the state has the index (state/derived.h), and it is made when there is none.
 * Limits   another service costs O(classes), and a look at those of its nodes that would be best without it, never at a task;
 *          each replica then O(log nodes). What it prefers costs O(nodes that have that).
 * See      place_search(), which says what is right: tests and the simulator compare the two
 */
#ifndef ORLOP_SCHEDULER_PLAN_FIT_H
#define ORLOP_SCHEDULER_PLAN_FIT_H

#include "place_node.h"

/* -ENOSPC: nodes are up, and none of them takes it; -EAGAIN: there is none, the search says why; -ENOMEM. P has loads. */
must_use int fit_pick(const struct place *p, const struct node **ret);

#endif
