// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/foresee.h - what would become of an app, without doing it: a dry run.
 *
 * Role     a copy of the state takes the write, then the planner goes on with it while every node is
 *          taken to do at once what it is told. Pure: nothing of the real state changes.
 * Thread   [loop]. Costs as much as a snapshot of the state, and FORESEE_ROUNDS_MAX plans.
 */
#ifndef ORLOP_SCHEDULER_PLAN_FORESEE_H
#define ORLOP_SCHEDULER_PLAN_FORESEE_H

#include "scheduler/state/state.h"

enum {
    FORESEE_ROUNDS_MAX = 500,
    FORESEE_STEP_MS = 1000,
    FORESEE_TENANT_STEPS =
        100000, /* tasks and services, in all rounds together: everybody waits meanwhile */
};

/* COPY: not yet initialised; the caller's to state_fini() also after a failure. WRITE is the client's, of
 * APP. The scheduler's sentence in WHY when it would be refused. */
must_use int foresee(const struct state *s, int64_t now_ms, Orlop__Entry *write, const char *app,
                     struct state *copy, struct err *why);

/* Its parts, on a state that is the caller's to change. */

must_use int foresee_write(struct state *s, int64_t now_ms, Orlop__Entry *write, struct err *why);
/* One plan of APP. > 0: something of it was taken. APPS gets the names of those that it makes leave.
 * *RET_WAKE_MS (may be NULL): as in struct plan. */
must_use int foresee_plan(struct state *s, const char *app, int64_t now_ms, struct map *apps,
                          int64_t *ret_wake_ms);
/* What its nodes say next, when all goes well. > 0: they said something. */
must_use int foresee_report(struct state *s, const char *app, int64_t now_ms);

#endif
