// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/address.h - which address of a network a task gets.
 *
 * Role     free, at rest for long enough and seen as free by every node; never-used ones first. With
 *          several nodes: of a block that is the node's, else of one that nobody has (blocks.h), else
 *          any.
 * Thread   [any]. Pure but for what the plan gives away.
 */
#ifndef ORLOP_SCHEDULER_PLAN_ADDRESS_H
#define ORLOP_SCHEDULER_PLAN_ADDRESS_H

#include "plan.h"

/* For a task of SVC on the node of that number, and nobody else of this plan. 0 = none is free. */
uint32_t address_take(struct plan *p, const struct network *n, uint32_t node,
                      const struct service *svc);

/* After that has found none. -ENOSPC, and why: how many the network has room for. */
int address_none(struct plan *p, const struct network *n, struct err *why);

#endif
