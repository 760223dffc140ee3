// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/place.h - on which node? Filter, then score.
 *
 * Role     of the nodes that take a task, the first of these that differs decides: it can limit the disk as asked; it goes
 *          against fewer of `prefer` and `avoid` about nodes; its zone has fewer replicas, by each spread; `prefer` and `avoid`
 *          about services; it has fewer replicas (unless the cluster packs); place__rank; it has joined first.
 * Thread   [loop]. The state stays as it is, but for what is derived from it (state/derived.h).
 */
#ifndef ORLOP_SCHEDULER_PLAN_PLACE_H
#define ORLOP_SCHEDULER_PLAN_PLACE_H

#include "place_node.h"

/* The best node. -EHOSTDOWN, -ENOSPC and the reason in WHY when there is none; -ENOMEM. */
must_use int place_pick(const struct place *p, const struct node **ret, struct err *why);
/* The same with a look at every node: what the index (fit.h) is held to. */
must_use int place_search(const struct place *p, const struct node **ret, struct err *why);
/* Would a task that FROM has be better off on TO? */
bool place_is_better(const struct place *p, const struct node *to, const struct node *from);
/* Does the replacement of OLD keep its service better spread on OLD's node than on OTHER? */
bool place_keeps_spread(const struct place *p, const struct task *old, const struct node *other);

#endif
