// SPDX-License-Identifier: Apache-2.0
/* Keeps the capacity of replicas that a restore, a move or an undo has stopped, until they are assigned again.
 * Holds are derived from the state for each plan and count as planned load, so the log does not contain them.
 * Event loop only. Errors go to plan.error. */
#ifndef ORLOP_SCHEDULER_PLAN_SWAP_HOLDS_H
#define ORLOP_SCHEDULER_PLAN_SWAP_HOLDS_H

#include "plan.h"

/* Makes the plan's loads include exactly the holds that SVC must respect. Call before placing SVC. */
void swap_holds_reserve_capacity(struct plan *p, const struct service *svc);
/* Ends the hold of T's slot, because the plan assigns T. */
void swap_holds_release(struct plan *p, const struct task *t);

#endif
