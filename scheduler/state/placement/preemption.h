// SPDX-License-Identifier: Apache-2.0
/* Preemption rules, shared by the planner (plan/preempt.h) and apply. Event loop only.
 * One entry atomically marks all victims and claims their capacity for a pending task. Other tasks, including the
 * victims' replacements, see the claim as a reservation. It lasts until its task is assigned, ends or cancels it.
 * Victims are drained and stopped normally, with their grace period. */
#ifndef ORLOP_SCHEDULER_STATE_PREEMPTION_H
#define ORLOP_SCHEDULER_STATE_PREEMPTION_H

#include "rules_place.h"

enum { PREEMPTION_VICTIMS_MAX = 256 }; /* for one task */

/* A task's role in a preemption: claimant or victim. */
struct preemption {
    struct task *task;
    struct node *node; /* claimed by a pending task; NULL: it is a victim */
    struct list link;  /* in node.claims */
    struct reservation room;
    char left_for[]; /* victims: the claimant, redacted for other tenants */
};

static inline const struct preemption *preemption_claim(const struct task *t) {
    return t->more->preemption && t->more->preemption->node ? t->more->preemption : NULL;
}
/* NULL unless T is a victim. */
static inline const char *preemption_left_for(const struct task *t) {
    return t->more->preemption && !t->more->preemption->node ? t->more->preemption->left_for : NULL;
}

/* SVC's priority and affinities in the newest revision; never NULL. */
const Orlop__Choice *preemption_priority_and_affinity(const struct service *svc);

/* A service that needs capacity. */
struct claimant {
    const struct service *svc;
    uint32_t priority;
    struct map needs; /* its transitive dependencies */
};
must_use int preemption_claimant(const struct service *svc, struct claimant *ret); /* -ENOMEM */
void preemption_claimant_fini(struct claimant *c);

/* VICTIM's effective priority for C. A tenant's priorities apply only within that tenant. */
uint32_t preemption_rank(const struct claimant *c, const struct service *victim);
bool preemption_may_take(const struct claimant *c, const struct task *victim);
/* Whether C can count on T's capacity: T is leaving, with no replacement there. A tenant counts only its own tasks. */
bool preemption_is_leaving(const struct claimant *c, const struct task *t);

/* For apply and restore. -ENOMEM. */
must_use int preemption__claim(struct task *t, struct node *n);
must_use int preemption__mark_victim(struct task *t, const char *left_for);
void preemption__drop_claim(struct task *t); /* its claim, if it has one */
void preemption__free(struct task *t);

#endif
