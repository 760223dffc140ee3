// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/scaling.h - how many replicas the figures ask for, and when that becomes a step.
 *
 * Role     each figure asks for as many as bring it down to its aim, and the one that asks for most counts. Replicas of
 *          which nothing is known count as idle for a step up, and rule out a step down. A step is taken when all figures
 *          of a whole window have asked for one, and is the smallest of these; up it doubles at most, or adds SCALING_ADDS.
 * Thread   [loop].
 * See      tests/unit/scheduler/test_scaling.c, scenarios/autoscale*.txt
 */
#ifndef ORLOP_SCHEDULER_PLAN_SCALING_H
#define ORLOP_SCHEDULER_PLAN_SCALING_H

#include "figures.h"
#include "plan.h"

enum { SCALING_ADDS = 4 };

struct advice {
    uint32_t replicas;         /* between min and max */
    char reason[ERR_TEXT_MAX]; /* the figure that counts, a clause */
};

/* Pure. DEF has REPLICAS now. */
void scaling_advise(const Orlop__Service *def, uint32_t replicas, const struct demand *l,
                    struct advice *ret);
/* Pure. T takes in one more advice. True: its window is over, the step to T->to is due. */
bool scaling_follow(struct trend *t, const Orlop__Autoscale *a, uint32_t replicas,
                    const struct advice *advice, int64_t now_ms);

/* To be asked once a second: it sets no wake. 0 or -ENOMEM. */
must_use int scaling_plan(struct plan *p, const struct app *a, struct figures *f);

/* For `why`: what the figures of SVC are, and what follows from them. */
enum { SCALING_TEXT_MAX = 3 * ERR_TEXT_MAX };
void scaling_tell(const struct figures *f, const struct service *svc, int64_t now_ms,
                  char ret[static SCALING_TEXT_MAX]);

#endif
