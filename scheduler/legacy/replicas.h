// SPDX-License-Identifier: Apache-2.0
/* The same for state/release/rules_update.h and canary.h. */
#ifndef ORLOP_SCHEDULER_LEGACY_REPLICAS_H
#define ORLOP_SCHEDULER_LEGACY_REPLICAS_H

#include "scheduler/state/rules.h"

bool legacy_canary_keeps_old_replica(const struct task *t);
bool legacy_canary_lost_old_replica(const struct task *t);
bool legacy_canary_must_restart(const struct task *t);
bool legacy_canary_slot_needs_old_version(const struct service *svc, uint32_t slot);
const struct task *legacy_rule_choose_task_to_keep(const struct task *old, const struct task *newer,
                                                   int64_t now_ms, int64_t *wake_ms);
bool legacy_rule_must_stop_before_successor(const struct task *old);
bool legacy_rule_move_cancelled(const struct task *t);
bool legacy_rule_allows_start_first(const struct task *old);
struct task *legacy_rule_find_abandoned_older_task(const struct task *newest);
int legacy_rule_may_create(const struct state *s, const struct service *svc, uint32_t slot,
                           const char *replaces, struct budget_cache *l, struct err *why);
int64_t legacy_rule_next_update_step_ms(const struct service *svc);
bool legacy_rule_is_kept_by_paused_update(const struct task *t);
int legacy_rule_may_drain(const struct state *s, const struct task *t, bool alone,
                          struct budget_cache *l, struct err *why);
int legacy_rule_may_stop(const struct state *s, const struct task *t, struct err *why);
int64_t legacy_rule_backoff_ms(const struct task *t);

#endif
