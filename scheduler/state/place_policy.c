// SPDX-License-Identifier: Apache-2.0
#include "place_policy.h"

#include <errno.h>
#include <stdio.h>

#include "changes.h"

void place_policy_to_message(const struct placing *p, Orlop__Placing *ret) {
    orlop__placing__init(ret);
    ret->strategy = p->pack ? ORLOP__PLACING__STRATEGY__PACK : ORLOP__PLACING__STRATEGY__SPREAD;
    ret->cpu_percent = p->cpu_percent;
    ret->memory_percent = p->memory_percent;
}

static bool is_percent(uint32_t n) {
    return !n || (n >= LIMIT_OVERCOMMIT_LEAST_PERCENT && n <= LIMIT_OVERCOMMIT_PERCENT);
}

int place_policy_update_from_message(struct placing *p, const Orlop__Placing *m, struct err *why) {
    if (!m) return 0;
    if ((unsigned) m->strategy > ORLOP__PLACING__STRATEGY__PACK)
        return err_say(why, -EINVAL, "strategy %d of placement is not known", (int) m->strategy);
    if (!is_percent(m->cpu_percent) || !is_percent(m->memory_percent))
        return err_say(why, -EINVAL, "reservations may add up to between %d%% and %d%% of a node",
                       LIMIT_OVERCOMMIT_LEAST_PERCENT, LIMIT_OVERCOMMIT_PERCENT);
    if (m->strategy) p->pack = m->strategy == ORLOP__PLACING__STRATEGY__PACK;
    if (m->cpu_percent) p->cpu_percent = m->cpu_percent;
    if (m->memory_percent) p->memory_percent = m->memory_percent;
    return 0;
}

int apply__node_placement(struct state *s, const Orlop__NodePlacementRequest *r, struct err *why) {
    char text[96];
    const int e = place_policy_update_from_message(&s->placing, r->placing, why);
    if (e < 0) return e;
    derived_invalidate(s);
    snprintf(text, sizeof text, "%s; reservations up to %u%% of CPU, %u%% of memory",
             s->placing.pack ? "pack" : "spread", s->placing.cpu_percent,
             s->placing.memory_percent);
    state__emit(s, CHANGE_PLACING, NULL, NULL, NULL, text);
    return 0;
}
