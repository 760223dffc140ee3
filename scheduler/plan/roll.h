// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/roll.h - replace what is outdated, a few at a time, and judge how it goes.
 *
 * Role     the part of the planner that knows updates; reconcile.c looks after everything else.
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_SCHEDULER_PLAN_ROLL_H
#define ORLOP_SCHEDULER_PLAN_ROLL_H

#include "assign.h"
#include "gate.h"
#include "release.h"
#include "scheduler/state/rules.h"

struct slot {
    const struct task *newest;
    const struct task *beside; /* an older one that lives: it serves until the newest stands */
    const struct task *victim; /* roll.c: it serves, and is to be replaced */
    bool idle;                 /* the newest is alone, lives on a node that is up, and is settled */
    bool made;                 /* it is empty, and an entry for many has it */
    bool older_drain;          /* a task drains that is not the newest */
    bool held;                 /* an older task still holds something that the newest needs */
};

/* One service under way through the planner. */
struct work {
    struct plan *p;
    const struct service *svc;
    const struct release *release;
    struct wish wish;
    uint32_t replicas;
    uint32_t last_slot;
    struct slot *slots; /* 1 .. last_slot */
    uint64_t doubled;   /* slots with two tasks that live, or are about to */
    uint64_t away;      /* slots that are not ready, or are about not to be; */
    bool has_away;      /* once somebody has asked */
    bool stuck;         /* one could not be placed: so it is for all of this spec */
    bool nowhere;       /* no node could have one of its successors, and somebody was told why */
    enum gate gate;
    bool gate_passed; /* it is open, or was for this revision */
};

/* T, the newest of its slot, has ended: that is its own doing, and the answer of what is wanted
 * now. */
static inline bool plan__was_wanted(const struct task *t) {
    return t->want == ORLOP__WANT__WANT_RUN && rule_current(t);
}

/* True: the update enters another phase; nothing else is planned for the service now. */
bool plan__update_step(struct work *w);
void plan__roll(struct work *w);

#endif
