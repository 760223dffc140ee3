// SPDX-License-Identifier: Apache-2.0
/* Predicates on whether a task leaves its node, which depends on its data (data_inventory.h). Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_RULES_MOVE_H
#define ORLOP_SCHEDULER_STATE_RULES_MOVE_H

#include "rules.h"

/* Whether T must move because of a node drain or a rebalance. */
bool rule_must_leave_node(const struct task *t);
static inline bool rule_settled(const struct task *t) {
    return rule_current(t) && !rule_must_leave_node(t);
}
/* Whether T's node is down and T can be rescheduled, because nothing pins it there. */
bool rule_is_replaceable_on_down_node(const struct task *t);
/* Whether OLD's replacement reuses its files. */
bool rule_successor_reuses_files(const struct task *old);

#endif
