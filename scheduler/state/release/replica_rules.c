// SPDX-License-Identifier: Apache-2.0
#include "replica_rules.h"

#include "canary.h"
#include "legacy.h"
#include "rules_update.h"

static const struct replica_rules current_rules = {
    .may_create = rule_may_create,
    .may_drain = rule_may_drain,
    .may_stop = rule_may_stop,
    .must_stop_before_successor = rule_must_stop_before_successor,
    .allows_start_first = rule_allows_start_first,
    .move_cancelled = rule_move_cancelled,
    .find_abandoned_older_task = rule_find_abandoned_older_task,
    .is_kept_by_paused_update = rule_is_kept_by_paused_update,
    .backoff_ms = rule_backoff_ms,
    .can_overlap = update_can_overlap,
    .starts_first = update_starts_first,
    .is_stable = update_is_stable,
    .has_served = update_has_served,
    .budget = update_budget,
    .next_phase = update_next,
    .keeps_old_replica = canary_keeps_old_replica,
    .lost_old_replica = canary_lost_old_replica,
    .slot_needs_old_version = canary_slot_needs_old_version,
};

const struct replica_rules *replica_rules_of(const struct service *svc) {
    return legacy_applies(svc->app) ? &legacy_replica_rules : &current_rules;
}
