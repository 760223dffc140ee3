// SPDX-License-Identifier: Apache-2.0
/* Dry run: applies a write to a copy of the state and runs the planner, assuming that every node succeeds at once.
 * Runs on the event loop, and costs one Raft snapshot plus up to PREDICT_ROUNDS_MAX plans. */
#ifndef ORLOP_SCHEDULER_PLAN_PREDICT_H
#define ORLOP_SCHEDULER_PLAN_PREDICT_H

#include "scheduler/state/state.h"

enum {
    PREDICT_ROUNDS_MAX = 500,
    PREDICT_STEP_MS = 1000,
    PREDICT_TENANT_STEPS =
        100000, /* tasks and services over all rounds; bounds the event loop stall */
};

/* Applies WRITE, a client request, to a copy of S. COPY is uninitialised; call state_fini() on it even after a failure.
 * If the write would be rejected, WHY has the reason. */
must_use int predict_write_on_copy(const struct state *s, int64_t now_ms, Orlop__Entry *write,
                                   struct state *copy, struct err *why);
/* Continues with that COPY until the containers of APP no longer change. */
must_use int predict_outcome(struct state *copy, const Orlop__Entry *write, const char *app,
                             struct err *why);

/* The steps of a dry run. They modify S. */

must_use int predict_write(struct state *s, int64_t now_ms, Orlop__Entry *write, struct err *why);
/* Plans APP once; returns > 0 if an entry was applied. Adds the names of preempted apps to APPS. *RET_WAKE_MS (may
 * be NULL) is as in struct plan. */
must_use int predict_plan(struct state *s, const char *app, int64_t now_ms, struct map *apps,
                          int64_t *ret_wake_ms);
/* Simulates the next successful status reports. Returns > 0 if there were any. */
must_use int predict_task_statuses(struct state *s, const char *app, int64_t now_ms);

#endif
