// SPDX-License-Identifier: Apache-2.0
/* Assigns nodes to tasks and finds capacity for their replacements. Internal to the planner. */
#ifndef ORLOP_SCHEDULER_PLAN_ASSIGN_H
#define ORLOP_SCHEDULER_PLAN_ASSIGN_H

#include "plan.h"

/* Where the replacement of a serving task T can run. */
enum room {
    ROOM_BESIDE,  /* together with T */
    ROOM_INSTEAD, /* once T is gone: WHY says what they cannot share */
    ROOM_NOWHERE, /* WHY: on no node */
    ROOM_UNKNOWN, /* cannot be decided while nodes are down */
};
/* Finds capacity for T's replacement and reserves it in P. */
enum room plan__room(struct plan *p, const struct task *t, struct err *why);
/* After ROOM_INSTEAD: calls plan.check_images for the node that T's replacement would get. */
must_use int plan__check_images(struct plan *p, const struct task *t, struct err *why);

/* Whether another node can run T's replacement. */
bool plan__has_room(struct plan *p, const struct task *t);
/* Plans a replacement for T once another node has capacity. REPLACES is the newest task of the slot. */
void plan__elsewhere(struct plan *p, const struct task *t, const struct task *replaces);

/* Assigns a node and addresses to T, whose slot is free. False: no task of its spec fits now, and T stays pending. */
bool plan__assign(struct plan *p, const struct task *t);

/* Adds one entry that creates and assigns tasks for the N empty SLOTS of SVC. Stops at the first that cannot be
 * placed, or when the plan is full. Returns the number of slots filled. */
size_t plan__make(struct plan *p, const struct service *svc, const uint32_t *slots, size_t n);

#endif
