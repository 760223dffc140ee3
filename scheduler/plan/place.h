// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/place.h - on which node? Filter, then score; pure.
 *
 * Thread   [any].
 */
#ifndef ORLOP_SCHEDULER_PLAN_PLACE_H
#define ORLOP_SCHEDULER_PLAN_PLACE_H

#include "place_node.h"

void loads_fini(struct loads *l);
must_use int loads_add(struct loads *l, const struct node *n, const struct service *svc,
                       const struct spec_service *def);
must_use int loads_take(struct loads *l, const struct node *n, const struct service *svc,
                        const struct spec_service *def); /* it leaves N */

/* The best node. -EHOSTDOWN, -ENOSPC and the reason in WHY when there is none. */
must_use int place_pick(const struct place *p, const struct node **ret, struct err *why);
/* The same with a look at every node: what the index (fit.h) is held to. */
must_use int place_search(const struct place *p, const struct node **ret, struct err *why);
/* Would a task that FROM has make things more even on TO? */
bool place_is_better(const struct place *p, const struct node *to, const struct node *from);

#endif
