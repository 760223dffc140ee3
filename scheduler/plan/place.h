// SPDX-License-Identifier: Apache-2.0
/* Placement: filters the nodes for a task, then scores them. Event loop only; changes only caches (state/derived.h).
 * The criteria, in order: support for the requested disk limit; fewest violated node affinities (`prefer`, `avoid`);
 * fewest replicas in the zone, for each spread; service affinities and free GPUs; fewest replicas on the node (unless the cluster
 * packs); place__rank; earliest to join. */
#ifndef ORLOP_SCHEDULER_PLAN_PLACE_H
#define ORLOP_SCHEDULER_PLAN_PLACE_H

#include "place_node.h"

/* The best node. -EHOSTDOWN, -ENOSPC and the reason in WHY when there is none; -ENOMEM. */
must_use int place_pick(const struct place *p, const struct node **ret, struct err *why);
/* The same by linear scan: the reference implementation for the index (fit.h). */
must_use int place_search(const struct place *p, const struct node **ret, struct err *why);
/* Whether TO scores better for a task that runs on FROM. */
bool place_is_better(const struct place *p, const struct node *to, const struct node *from);
/* Does the replacement of OLD keep its service better spread on OLD's node than on OTHER? */
bool place_keeps_spread(const struct place *p, const struct task *old, const struct node *other);

#endif
