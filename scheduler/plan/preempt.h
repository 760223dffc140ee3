// SPDX-License-Identifier: Apache-2.0
/* Chooses the node and the victims when a task with a priority fits nowhere. Internal to the planner;
 * state/placement/preemption.h defines which tasks are eligible.
 * It minimizes, in order: the highest victim priority; victims that are sole replicas or pinned; serving victims;
 * all victims. Ties go to node affinity, replica spread, then smaller victims. No task is preempted needlessly, or
 * for anything but CPU and memory (not ports or `max_replicas_per_node`).
 * A search stops at PREEMPT_NODES_MAX candidates. In one plan an app gets PREEMPT_PLAN_MAX successful searches; a
 * tenant's app gets as many failed ones, and PREEMPT_TENANT_MAX in total. */
#ifndef ORLOP_SCHEDULER_PLAN_PREEMPT_H
#define ORLOP_SCHEDULER_PLAN_PREEMPT_H

#include "plan.h"

enum {
    PREEMPT_NODES_MAX = 256,
    PREEMPT_PLAN_MAX = 32,
    PREEMPT_TENANT_MAX = 256,
    PREEMPT_POLL_MS = 200, /* poll interval: a victim's exit does not wake the claimant's app */
};

/* Whether SVC has a priority and its app has used up its search budget in P. */
bool preempt_search_limit_reached(const struct plan *p, const struct service *svc);
/* Finds the node where X would preempt, without adding entries. -ENOSPC: none; -EAGAIN: no search budget left. */
must_use int preempt_find_node(struct plan *p, const struct place *x, const struct node **ret);
/* Plans a preemption for pending task T, which fits nowhere. Returns true if capacity is claimed for it. */
bool preempt_claim_capacity(struct plan *p, const struct place *x, const struct task *t);
/* Cancels T's claim, if any, because T cannot use it now. */
void preempt_drop_claim(struct plan *p, const struct task *t);
/* Treats T's claim, if any, as free for the rest of the plan. */
void preempt_subtract_claimed_load(struct plan *p, const struct task *t);
/* Updates the placement error in WHY with T's preemption status. Returns the error code. */
must_use int preempt_explain(struct plan *p, const struct place *x, const struct task *t,
                             struct err *why);

#endif
