// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/preemption.h - a pending task makes others leave a node, and the room is kept for it.
 *
 * Role     who may be made to leave for whom, shared by planner (plan/preempt.h) and apply. One entry tells all victims and
 *          claims the room, or does nothing. The claim counts as a reservation for all others, so the victims' successors do
 *          not come back to it; it ends when its task has a node, ends, or gives it up. Victims leave as any other task:
 *          drained, then stopped with their grace.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_STATE_PREEMPTION_H
#define ORLOP_SCHEDULER_STATE_PREEMPTION_H

#include "rules_place.h"

enum { PREEMPTION_VICTIMS_MAX = 256 }; /* for one task */

/* A task's part in one. */
struct preemption {
    struct task *task;
    struct node *node; /* claimed by a pending task; NULL: it is a victim */
    struct list link;  /* in node.claims */
    struct room_for room;
    char left_for[]; /* of a victim: whom, as its own people may know */
};

static inline const struct preemption *preemption_claim(const struct task *t) {
    return t->more->preemption && t->more->preemption->node ? t->more->preemption : NULL;
}
/* NULL: T is no victim. */
static inline const char *preemption_left_for(const struct task *t) {
    return t->more->preemption && !t->more->preemption->node ? t->more->preemption->left_for : NULL;
}

/* What the newest revision says of SVC; never NULL. */
const Orlop__Choice *preemption_choice(const struct service *svc);

/* Who wants room. */
struct claimant {
    const struct service *svc;
    uint32_t priority;
    struct map needs; /* services that it depends on, be it through others */
};
must_use int preemption_claimant(const struct service *svc, struct claimant *ret); /* -ENOMEM */
void preemption_claimant_fini(struct claimant *c);

/* The priority of VICTIM in the eyes of C: a tenant's counts among that tenant's own alone. */
uint32_t preemption_rank(const struct claimant *c, const struct service *victim);
bool preemption_may_take(const struct claimant *c, const struct task *victim);
/* T is about to give its room back, nothing of its own is to follow there, and C may count on that: a tenant on its own alone. */
bool preemption_is_leaving(const struct claimant *c, const struct task *t);

/* For apply and restore. -ENOMEM. */
must_use int preemption__claim(struct task *t, struct node *n);
must_use int preemption__mark(struct task *t, const char *left_for);
void preemption__give_up(struct task *t); /* its claim, if it has one */
void preemption__free(struct task *t);
must_use int apply__task_claim(struct state *s, const Orlop__EntryTaskClaim *e, struct err *why);

#endif
