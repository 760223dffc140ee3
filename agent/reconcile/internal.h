// SPDX-License-Identifier: Apache-2.0
/* Internal interfaces of the reconciler: events (reconcile.c), initial state (admit.c), transitions (attempt.c),
 * wait conditions (advance.c), policies (policy.c) and the choice of tasks to advance (wakeups.c, timers.c).
 * Event loop only; no I/O. */
#ifndef ORLOP_AGENT_RECONCILE_INTERNAL_H
#define ORLOP_AGENT_RECONCILE_INTERNAL_H

#include "agent/reconcile/reconcile.h"

enum { REC__ACTIONS_PER_TASK = 32 };

/* Never fails: rec_step reserved room. */
void rec__act(struct rec *r, enum rec_action_kind kind, struct task *t, int arg);
void rec__set_task_state(struct rec *r, struct task *t, enum task_state to, const char *why);
uint32_t rec__network_interface_count(const struct task *t); /* number of interfaces, at least 1 */
uint32_t *
rec__starting_counter(struct rec *r,
                      const struct task *t); /* the STARTING counter of T's app or tenant */
uint8_t *rec__tenant_preparing_counter(struct rec *r,
                                       const struct task *t); /* the tenant's counter, or NULL */
void rec__set_reason(struct task *t, const char *fmt, ...) printf_like(2, 3); /* sets T's reason */

/* Sets the final state END. TO is SAVING, or CLOSING if processes may remain. */
void rec__set_final_result(struct rec *r, struct task *t, Orlop__TaskState end, enum task_state to);

/* Applies the restart policy to an attempt that ran for RAN_MS. Its exit fields must be set. */
void rec__apply_restart_policy(struct rec *r, struct task *t, int64_t ran_ms);
/* Schedules a restart after DELAY_MS. */
void rec__schedule_restart(struct rec *r, struct task *t, int64_t delay_ms);
/* The same, without counting a restart. */
void rec__next_attempt(struct rec *r, struct task *t, int64_t delay_ms);
void rec__handle_container_start(struct rec *r, struct task *t, const struct rec_entry *e);
/* E is NULL if the exit status is unknown. */
void rec__record_exit_status(struct task *t, const struct rec_entry *e);
/* Handles an exit caused by lease expiry. */
void rec__handle_lease_expiry_exit(struct rec *r, struct task *t);
/* Handles an exit caused by a node shutdown. */
void rec__handle_node_shutdown_exit(struct rec *r, struct task *t);

/* Makes all transitions that need no new event. Returns true if there were any. */
bool rec__advance(struct rec *r, struct task *t);
/* Moves T out of NEW, based on the keeper's entry E, which may be NULL. */
void rec__derive_initial_state(struct rec *r, struct task *t, const struct rec_entry *e);
void rec__handle_container_exit(struct rec *r, struct task *t, const struct rec_entry *e);

must_use int rec__join_app(struct rec *r, struct task *t); /* -ENOMEM */
void rec__leave_app(struct rec *r, struct task *t);
void rec__free_apps(struct rec *r);

/* wakeups.c. The rec__wait functions are for the task that is being advanced. */
void rec__wait_in(struct task *t, struct list *queue);
void rec__wait_for_service(struct task *t, const char *name); /* of T's app */
void rec__mark_unsettled(struct rec *r, struct task *t);
void rec__wake_task(struct rec *r, struct task *t);
void rec__wake_queue(struct rec *r, struct list *queue);
/* Wakes the tasks that a change of T may concern. */
void rec__wake_waiters(struct rec *r, struct task *t, int previous_state);
void rec__cancel_wakeups(struct rec *r, struct task *t); /* before T is freed */
void rec__advance_due_tasks(struct rec *r);

/* timers.c */
void rec__set_timer(struct rec *r, struct task *t);
void rec__stop_timer(struct rec *r, struct task *t);
struct task *rec__take_expired_timer(struct rec *r); /* NULL: none */

/* shutdown_order.c. Recount whenever the assignment may have changed. */
void rec__recount_dependants(struct rec *r);
void rec__update_dependants(struct rec *r, const struct task *t, int previous_state);
/* True if a task that depends on T has not stopped yet. T is woken when all have. */
bool rec__waits_for_dependants(struct task *t);

/* Discards T's prepared start. */
void rec__discard_prepared(struct rec *r, struct task *t);
/* Thaws T if it may be frozen. */
void rec__thaw(struct rec *r, struct task *t);

/* Policies. */
struct rec__verdict {
    bool again; /* restart the task */
    int64_t delay_ms;
};
/* Evaluates T's restart policy after a run of RAN_MS. */
struct rec__verdict rec__policy(const struct task *t, int64_t ran_ms, uint32_t *ret_failures);
/* True if T must not run because another node may be running it. */
/* Whether T must not start now, because another node may be running it. */
bool rec__awaits_lease(const struct rec *r, const struct task *t);
/* When a running T must stop unless the lease is renewed; INT64_MAX: no such time. */
int64_t rec__fence_ms(const struct rec *r, const struct task *t);
bool rec__never_again(const struct task *t); /* restart: no */
/* True if another replica accepts new connections while T drains. */
bool rec__drain_helps(struct rec *r, const struct task *t);
/* Returns a task that must release an address, volume or root before T starts, or NULL. */
struct task *rec__blocker(const struct rec *r, const struct task *t);
/* An upper bound on rec__blocker's comparisons per volume of T. */
size_t rec__volumes_of_replicas(const struct task *t);
const Orlop__Dependency *rec__missing_dependency(const struct rec *r, const struct task *t);
/* Returns a service whose namespace T shares and that is not running or has exited since T started, or NULL.
 * After NULL, T's `run.mates` has the indexes of the owners. */
const char *rec__missing_ns_owner(struct task *t);
int64_t rec__start_ms(const struct task *t); /* start timeout */
int64_t rec__grace_ms(const struct task *t);
int64_t rec__drain_ms(const struct task *t);
void rec__describe_exit(const struct task *t, char ret[static ERR_TEXT_MAX]);

#endif
