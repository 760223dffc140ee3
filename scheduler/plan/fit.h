// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/fit.h - the node that the plain search picks, without a look at every node.
 *
 * Role     while replicas of one service are placed, no node becomes better: what it has only grows, and
 *          so do the counts of its zone. So the nodes stand in heaps, one for each zone, by what each was
 *          worth when it was last looked at; who is at the top, and is still worth that, is the best. Its
 *          rules are asked there and nowhere else. Whatever makes a node better ends the heaps.
 * Thread   [any].
 * Owns     its memory; derived from the state, and as short-lived as the plan.
 * See      place_search(), which says what is right: tests and the simulator compare the two
 */
#ifndef ORLOP_SCHEDULER_PLAN_FIT_H
#define ORLOP_SCHEDULER_PLAN_FIT_H

#include "place_node.h"

struct fit;

void fit_free(struct fit *f);
/* -ENOSPC: nodes are up, and none of them takes it; -EAGAIN: there is none, the search says why; -ENOMEM. P has loads,
 * whose index is made when there is none. */
must_use int fit_pick(const struct place *p, const struct node **ret);
/* The loads of N have changed, by BY replicas of SVC (may be NULL). */
void fit_note(struct loads *l, const struct node *n, const struct service *svc, int by);

#endif
