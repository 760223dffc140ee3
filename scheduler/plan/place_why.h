// SPDX-License-Identifier: Apache-2.0
/* Builds the error message for a task that cannot be placed. Any thread. */
#ifndef ORLOP_SCHEDULER_PLAN_PLACE_WHY_H
#define ORLOP_SCHEDULER_PLAN_PLACE_WHY_H

#include "place_node.h"

struct place_tally;

/* Sets WHY and returns its code. LAST is the reason why one of the nodes was rejected. */
must_use int place__refuse(const struct place *p, const struct node *home, const char *what,
                           const struct err *last, struct err *why);
/* Sets WHY to the number of nodes that each filter rejected, and the smallest remedy.
 * CACHE (may be NULL) keeps the counts for equal demands; free it with mem_free(). */
void place__summarize_rejections(const struct place *p, struct place_tally **cache,
                                 struct err *why);

#endif
