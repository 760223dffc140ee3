// SPDX-License-Identifier: Apache-2.0
/* scheduler/core/turns.h - whose turn it is: of those who wait for news, and of the apps that need a plan.
 *
 * Role     a tenant that has had its time (times.h) is put off, and an app that fills every plan keeps no other one from
 *          having its own. What was put off comes first next time.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_CORE_TURNS_H
#define ORLOP_SCHEDULER_CORE_TURNS_H

#include "sched.h"

struct plan;

/* Each waiter has its turn; sched.look_ms says when those can have it that were put off. */
void turns_look(struct sched *s);
/* W alone, between the turns: now, or in the first turn that has time for it. */
void turns_look_at(struct sched *s, struct sched_waiter *w);
/* Plan the dirty apps. Those that do not fit into P stay dirty; those that are put off get a time to wake. */
void turns_plan(struct sched *s, struct plan *p);

#endif
