// SPDX-License-Identifier: Apache-2.0
/* Actions on one container, which is a slot of a service. The planner creates no task for a stopped slot until `start`,
 * `restart` or `up`. Its last task keeps its files, logs and exit code. The only error is -ENOMEM. */
#ifndef ORLOP_SCHEDULER_STATE_APPLY_LIFECYCLE_CONTAINER_H
#define ORLOP_SCHEDULER_STATE_APPLY_LIFECYCLE_CONTAINER_H

#include "scheduler/state/state.h"

struct life {
    struct state *s;
    const Orlop__AppLifeRequest *r;
    const struct map *chosen; /* services that are named */
    struct service *svc;
    uint32_t slot;
    struct task *newest; /* from life_current_task() */
    bool touched;        /* the container changes */
};

/* The task that users see as the container: the newest, or an older live one if the newest failed to replace it. */
struct task *life_current_task(const struct state *s, const struct service *svc, uint32_t slot);

/* Applies the verb of L->r. */
must_use int life_apply_command(struct life *l);
int life_start_container(struct life *l);
int life_set_paused(struct life *l, bool paused);
/* Clears the recorded completions, so that dependents wait for the new run. */
void life_run_again(struct life *l);

void life_mark_stopped(struct life *l);
bool life_clear_stopped(struct life *l); /* returns whether it was stopped */

must_use int life_set_stop_timeout(struct state *s, struct task *t, bool has_timeout,
                                   uint64_t timeout_ms);
must_use int life_set_stop_timeout_and_signal(struct life *l);
must_use int life_set_kill_flag(struct task *t);
/* A container that exits after one of these signals is not restarted. */
bool life_is_termination_signal(int32_t signal);

void life_emit_action(struct life *l, const char *what);
void life_mark_changed(struct state *s, struct service *svc);

#endif
