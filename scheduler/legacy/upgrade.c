// SPDX-License-Identifier: Apache-2.0
/* Migrates the state from one version to a later one. */
#include <errno.h>

#include "proto/model/upgrade.h"
#include "scheduler/state/changes.h"
#include "scheduler/state/compat.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/release/legacy.h"

/* Version 2 reads fields that older schedulers left out of their snapshots, so the entry sets them everywhere. */
static void reset_status_fields_for_v2(struct state *s, const Orlop__EntryRules *e) {
    map_each (struct task, t, &s->tasks) {
        if (t->status.n_silent_ports) state__touch_service(s, t->service);
        t->status.n_silent_ports = 0;
        task__set_anonymous(t, false);
    }
    for (size_t i = 0; i < e->n_anonymous; i++) {
        struct task *t = state_task(s, e->anonymous[i]);
        if (t) task__set_anonymous(t, true);
    }
}

int compat_complete_upgrade_entry(const struct state *s, struct arena *a, Orlop__EntryRules *e) {
    if (s->rules >= RULES_TASK_DATA) return 0;
    const size_t size = (map_len(&s->tasks) + 1) * sizeof(char *);
    e->anonymous = arena_alloc(a, size);
    e->anonymous_unchanged = arena_alloc(a, size);
    if (!e->anonymous || !e->anonymous_unchanged) return -ENOMEM;

    map_each (const struct task, t, &s->tasks) {
        if (t->status.anonymous) e->anonymous[e->n_anonymous++] = t->id;
        if (t->status.anonymous_unchanged)
            e->anonymous_unchanged[e->n_anonymous_unchanged++] = t->id;
    }
    return 0;
}

int compat_upgrade(struct state *s, const Orlop__EntryRules *e, struct err *why) {
    if (e->rules > STATE_VERSION_NEWEST)
        return err_say(why, -ENOTSUP, "the state version is newer than this scheduler supports");
    if (s->rules < RULES_ADDRESSES_COUNT && e->rules >= RULES_ADDRESSES_COUNT)
        net_clear_former_owners(s);
    if (s->rules < RULES_SERVING_STAYS && e->rules >= RULES_SERVING_STAYS)
        reset_status_fields_for_v2(s, e);
    if (s->rules < RULES_TASK_DATA && e->rules >= RULES_TASK_DATA)
        data__init_on_version_upgrade(s, e);
    if (legacy_upgrade(s, e->rules) < 0) return -ENOMEM;
    if (e->rules > s->rules) s->rules = e->rules;
    derived_invalidate(s); /* the version defines which nodes are managers */
    return 0;
}
