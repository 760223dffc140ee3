// SPDX-License-Identifier: Apache-2.0
#include "removed_clones.h"

#include <errno.h>

#include "proto/base/str.h"
#include "scheduler/state/rows.h"

enum { REMOVED_CLONE_BYTES = 8192 };

const char *removed_clones_original_of(const struct state *s, const char *app) {
    const struct app *a = state_app(s, app);
    const Orlop__RemovedClone *removed = a ? NULL : map_get(&s->removed_clones, app);
    if (removed) return removed->original;

    for (size_t i = 0; a && i < a->spec->app->n_services; i++)
        if (*a->spec->app->services[i]->cloned_from) return a->spec->app->services[i]->cloned_from;
    return NULL;
}

const char *removed_clones_egress_of(const struct state *s, const char *app) {
    const struct app *a = state_app(s, app);
    const Orlop__RemovedClone *removed = map_get(&s->removed_clones, app);
    return a ? a->spec->app->clone_egress : removed ? removed->egress : "";
}

int removed_clones_put(struct state *s, const Orlop__RemovedClone *m) {
    void *row;
    if (row_new(&m->base, REMOVED_CLONE_BYTES, "a removed clone", &row, NULL) < 0) return -ENOMEM;

    removed_clones_forget(s, m->app);
    if (map_set(&s->removed_clones, m->app, row) == 0) return 0;
    row_free(row);
    return -ENOMEM;
}

int removed_clones_check_room(const struct state *s, const struct app *a, struct err *why) {
    if (a->removing || !removed_clones_original_of(s, a->name)) return 0;

    size_t n = 0;
    map_each (const Orlop__RemovedClone, m, &s->removed_clones)
        n += str_eq(tenant_of(m->app).name, a->owner.name) && !str_eq(m->app, a->name);
    if (n < REMOVED_CLONES_MAX) return 0;

    return err_say(why, -EDQUOT,
                   "%d clones are down already; remove this one or another with `down -v`",
                   REMOVED_CLONES_MAX);
}

int removed_clones_app_removing(struct state *s, const struct app *a, bool volumes) {
    if (s->rules < RULES_CLONE_RECORDS || (a->removing && !volumes)) return 0;
    removed_clones_forget(s, a->name);

    Orlop__RemovedClone m = ORLOP__REMOVED_CLONE__INIT;
    m.app = a->name;
    m.egress = a->spec->app->clone_egress;
    m.original = removed_clones_original_of(s, a->name);
    return m.original && !volumes ? removed_clones_put(s, &m) : 0;
}

void removed_clones_forget(struct state *s, const char *app) {
    row_free(map_del(&s->removed_clones, app));
}

void removed_clones_forget_tenant(struct state *s, const char *tenant) {
    map_each (const Orlop__RemovedClone, m, &s->removed_clones)
        if (str_eq(tenant_of(m->app).name, tenant)) removed_clones_forget(s, m->app);
}
