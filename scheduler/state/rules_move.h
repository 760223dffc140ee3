// SPDX-License-Identifier: Apache-2.0
/* Predicates on whether a task leaves its node, which depends on its data (data_inventory.h). Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_RULES_MOVE_H
#define ORLOP_SCHEDULER_STATE_RULES_MOVE_H

#include "rules.h"

/* Whether T must move because of a node drain or a rebalance. */
bool rule_displaced(const struct task *t);
static inline bool rule_settled(const struct task *t) {
    return rule_current(t) && !rule_displaced(t);
}
/* Whether T's node is down and T can be rescheduled, because nothing pins it there. */
bool rule_abandoned(const struct task *t);
/* Whether OLD's replacement reuses its files. */
bool rule_continues(const struct task *old);

#endif
