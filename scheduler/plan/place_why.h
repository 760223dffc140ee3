// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/place_why.h - the sentence when no node takes a task.
 *
 * Thread   [any].
 */
#ifndef ORLOP_SCHEDULER_PLAN_PLACE_WHY_H
#define ORLOP_SCHEDULER_PLAN_PLACE_WHY_H

#include "place_node.h"

/* No node takes the task. LAST: why one of them does not. */
must_use int place__refuse(const struct place *p, const struct node *home, const char *what,
                           const struct err *last, struct err *why);
/* WHY: how many nodes each rule has taken out, and the least that would make room. */
void place__sum_up(const struct place *p, struct err *why);

#endif
