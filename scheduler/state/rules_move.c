// SPDX-License-Identifier: Apache-2.0
#include "rules_move.h"

#include "data/data_inventory.h"

bool rule_must_leave_node(const struct task *t) {
    return t->node && t->node->up && rule_lives(t) && !spec_is_global(t->def) &&
           (t->move || t->node->mode == ORLOP__NODE_MODE__NODE_DRAINING) &&
           !rule_is_oneshot(t->service) && !data_pins_task(t, NULL);
}

bool rule_is_replaceable_on_down_node(const struct task *t) {
    return t->node && !t->node->up && !t->node->returning_idx && rule_lives(t) &&
           !spec_is_global(t->def) && !t->service->oneoff && rule_is_fenced(t) &&
           !data_pins_task(t, NULL);
}

bool rule_successor_reuses_files(const struct task *old) {
    const struct spec_service *w = rule_wanted(old->service);
    return w && !old->lost && !old->forget && !rule_must_leave_node(old) &&
           old->generation >= old->service->fresh_from && spec_is_alike(w, old->def);
}
