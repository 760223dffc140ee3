// SPDX-License-Identifier: Apache-2.0
#include "target_fit.h"

#include <errno.h>

#include "scheduler/state/placement/rules_place.h"

int target_fit_find_live_node(const struct state *s, const char *name, const struct node **ret,
                              struct err *why) {
    const struct node *n = *ret = state_node(s, name);
    if (!n) return err_say(why, -ENOENT, "no such node: %.100s", name);
    return n->up ? 0 : err_say(why, -EHOSTDOWN, "node %s is down", name);
}

int target_fit_reserve(struct arena *a, struct map *taken, const struct node *n,
                       const struct spec_service *def, struct err *why) {
    struct node *seen = map_get(taken, n->name);
    if (!seen) {
        seen = arena_alloc(a, sizeof *seen);
        if (!seen || map_set(taken, n->name, seen) < 0) return -ENOMEM;
        *seen = rule_node_without_own_claim(n, NULL);
    }
    int r = rule_fits(seen, def, why);
    if (!r) r = rule_spec_fits(seen, def, why);
    seen->cpu_reserved_millis += rule_resource_reservation(def).cpu_millis;
    seen->memory_reserved_bytes += rule_resource_reservation(def).memory_bytes;
    seen->told_bytes += def->task_bytes;
    return r;
}
