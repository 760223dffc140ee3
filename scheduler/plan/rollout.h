// SPDX-License-Identifier: Apache-2.0
/* Plans rolling updates and their phase changes; reconcile.c plans everything else. Pure. */
#ifndef ORLOP_SCHEDULER_PLAN_ROLLOUT_H
#define ORLOP_SCHEDULER_PLAN_ROLLOUT_H

#include "assign.h"
#include "gate.h"
#include "scheduler/state/rules.h"

struct slot {
    const struct task *newest;
    const struct task *beside; /* an older live task, which serves until the newest is stable */
    const struct task *victim; /* rollout.c: the serving task to replace */
    bool idle;                 /* the newest is alone, lives on a node that is up, and is settled */
    bool made;                 /* empty, but covered by a bulk entry */
    bool older_drain;          /* an older task is draining */
    bool held;                 /* an older task still holds something that the newest needs */
};

/* The planner's working state for one service. */
struct work {
    struct plan *p;
    const struct service *svc;
    struct wish wish; /* the service's desired state */
    uint32_t replicas;
    uint32_t last_slot;
    struct slot *slots; /* 1 .. last_slot */
    uint64_t doubled;   /* slots that have, or will have, two live tasks */
    uint64_t away;      /* slots that are, or will be, unavailable */
    bool has_away;      /* `away` has been computed */
    bool stuck;         /* a placement failed, so skip other tasks of this spec */
    bool nowhere;       /* a replacement fits on no node, and that was reported */
    enum gate gate;     /* whether depends_on is met */
    bool gate_passed;   /* it is open, or was for this revision */
};

/* Whether T, the ended newest task of its slot, ran the current definition and was not told to stop. */
static inline bool plan__was_wanted(const struct task *t) {
    return t->want == ORLOP__WANT__WANT_RUN && rule_current(t);
}

/* True: the update enters another phase; nothing else is planned for the service now. */
bool plan__update_step(struct work *w);
void plan__roll(struct work *w); /* plans the next replacements */

#endif
