// SPDX-License-Identifier: Apache-2.0
/* IP address allocation for tasks. An address is available once its cooldown has ended and every node has seen its
 * release; unused addresses come first. With several nodes, the allocator prefers the node's own blocks, then
 * unowned blocks (blocks.h), then any. It changes only the plan. */
#ifndef ORLOP_SCHEDULER_PLAN_ADDRESS_H
#define ORLOP_SCHEDULER_PLAN_ADDRESS_H

#include "plan.h"

/* Reserves an address in the plan for a task of SVC on node number NODE. Returns 0 if none is free. */
uint32_t address_allocate(struct plan *p, const struct network *n, uint32_t node,
                          const struct service *svc);

/* Explains why address_allocate() failed, with the network's capacity. Returns -ENOSPC. */
int address_explain_exhaustion(struct plan *p, const struct network *n, struct err *why);

#endif
