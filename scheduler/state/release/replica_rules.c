// SPDX-License-Identifier: Apache-2.0
#include "replica_rules.h"

#include "canary.h"
#include "legacy.h"
#include "rules_update.h"

static const struct replica_rules current_rules = {
    .may_create = rule_may_create,
    .may_drain = rule_may_drain,
    .may_stop = rule_may_stop,
    .find_abandoned_older_task = rule_find_abandoned_older_task,
    .starts_first = update_starts_first,
    .keeps_old_replica = canary_keeps_old_replica,
    .slot_needs_old_version = canary_slot_needs_old_version,
};

const struct replica_rules *replica_rules_of(const struct service *svc) {
    return legacy_applies(svc->app) ? &legacy_replica_rules : &current_rules;
}
