// SPDX-License-Identifier: Apache-2.0
/* Preconditions for creating, draining and stopping tasks, which depend on the service's update policy. Shared like
 * rules.h. Pure; event loop only. WHY may be NULL. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_RULES_UPDATE_H
#define ORLOP_SCHEDULER_STATE_RELEASE_RULES_UPDATE_H

#include "scheduler/state/rules.h"

/* Whether T's replacement must wait for T to leave the slot. With start-first it need not. */
bool rule_must_stop_before_successor(const struct task *t);
/* Whether a replacement may be created while OLD is live. */
bool rule_allows_start_first(const struct task *old);
/* Whether T is the pending replacement for a move that was cancelled. The two tasks would otherwise deadlock. */
bool rule_move_cancelled(const struct task *t);
/* Returns the task to keep. NULL: undecided, and *WAKE_MS (may be NULL) is lowered to the next check. */
const struct task *rule_choose_task_to_keep(const struct task *old, const struct task *newer,
                                            int64_t now_ms, int64_t *wake_ms);
/* If NEWEST has ended but may be replaced, as after a failed update, returns the task that was kept in its slot if
 * that task's node is down. Otherwise NULL. */
struct task *rule_find_abandoned_older_task(const struct task *newest);
/* Whether to leave T alone: it serves the revision of a paused update, or started before its update was blocked. */
bool rule_is_kept_by_paused_update(const struct task *t);
/* The earliest time to replace the next replica, given the update's delay. */
int64_t rule_next_update_step_ms(const struct service *svc);

/* L caches the update budget across consecutive entries, without affecting results. The caller must zero it after
 * any change other than those that these two functions allowed. */
must_use int rule_may_create(const struct state *s, const struct service *svc, uint32_t slot,
                             const char *replaces, struct budget_cache *l, struct err *why);
/* ALONE: no node has capacity for both T and its replacement. */
must_use int rule_may_drain(const struct state *s, const struct task *t, bool alone,
                            struct budget_cache *l, struct err *why);
void rule_use_budget(struct budget_cache *l); /* after each such entry */
must_use int rule_may_stop(const struct state *s, const struct task *t, struct err *why);
/* Milliseconds that a replacement of T waits after T's end. */
int64_t rule_backoff_ms(const struct task *t);

/* Whether T runs a migration that a later deployment has replaced. It stops at once: it must not run beside its
 * successor, and no release would record its completion. */
bool rule_is_abandoned_migration(const struct task *t);

#endif
