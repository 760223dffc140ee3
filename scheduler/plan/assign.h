// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/assign.h - a node for a task, and room for its successor; for the planner's own files. */
#ifndef ORLOP_SCHEDULER_PLAN_ASSIGN_H
#define ORLOP_SCHEDULER_PLAN_ASSIGN_H

#include "plan.h"

/* Where what is to follow T, which serves, can run. */
enum room {
    ROOM_BESIDE,  /* together with T */
    ROOM_INSTEAD, /* once T is gone: WHY says what they cannot share */
    ROOM_NOWHERE, /* WHY: on no node */
    ROOM_UNKNOWN, /* nobody can tell now: nodes are down */
};
/* The room is given away in P. */
enum room plan__room(struct plan *p, const struct task *t, struct err *why);

/* Another node can take what is to follow T. */
bool plan__has_room(struct plan *p, const struct task *t);
/* A successor for T, which cannot stay where it is, once another node has room. REPLACES: the
 * newest of its slot. */
void plan__elsewhere(struct plan *p, const struct task *t, const struct task *replaces);

/* Place T, whose slot is free, and give it addresses, or leave it pending: false when there is no
 * room for tasks of its spec now. */
bool plan__assign(struct plan *p, const struct task *t);

/* One entry that makes and assigns tasks for the N empty SLOTS of SVC: for how many of them, from the first on. It ends
 * where one cannot be placed, or the plan is full. */
size_t plan__make(struct plan *p, const struct service *svc, const uint32_t *slots, size_t n);

#endif
