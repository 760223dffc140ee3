// SPDX-License-Identifier: Apache-2.0
#include "data_apps.h"

#include <errno.h>

#include "proto/base/str.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/shares.h"
#include "scheduler/state/swap_locks.h"

enum { DATA_APPS_BYTES = 16 << 20, DATA_APPS_ITEM_BYTES = 32 };

const Orlop__App *data_apps_find_removed_manifest(const struct state *s, const char *app) {
    return map_get(&s->data_apps, app);
}

static bool has_room(const struct state *s, const char *app, size_t bytes) {
    size_t all = bytes, tenants = bytes, own = bytes;
    const char *name;
    void *row;
    for (size_t i = 0; map_next(&s->data_apps, &i, &name, &row);) {
        all += row_usage(row)->bytes;
        if (tenant_of(name).set) tenants += row_usage(row)->bytes;
        if (tenant_same(name, app)) own += row_usage(row)->bytes;
    }
    return all <= DATA_APPS_BYTES &&
           (!tenant_of(app).set ||
            (own <= shares_one(DATA_APPS_BYTES) && tenants <= shares_all(DATA_APPS_BYTES)));
}

static void clear_external_secret_values(Orlop__Content **v, size_t n) {
    for (size_t i = 0; i < n; i++)
        if (*v[i]->external) v[i]->data.len = 0;
}

int data_apps_keep_removed_manifest(struct state *s, const Orlop__App *app) {
    char buf[TENANT_FULL_MAX];
    const char *name = tenant_full(app->tenant, app->name, buf);
    void *row;
    SCOPED_ARENA(a, SPEC_BUDGET_BYTES);
    Orlop__App *copy = arena_copy(&a, &app->base);
    if (!copy) return -ENOMEM;
    clear_external_secret_values(copy->secrets, copy->n_secrets);
    clear_external_secret_values(copy->configs, copy->n_configs);
    const size_t bytes =
        orlop__app__get_packed_size(copy) + DATA_APPS_ITEM_BYTES * pb_count_items(&copy->base);
    row_free(map_del(&s->data_apps, name));
    if (!has_room(s, name, bytes)) return 0;
    if (row_new(&copy->base, SPEC_BUDGET_BYTES, "a removed app", &row, NULL) < 0) return -ENOMEM;
    row_usage(row)->bytes = bytes;
    if (map_set(&s->data_apps, name, row) == 0) return 0;
    row_free(row);
    return -ENOMEM;
}

bool data_apps_needs_manifest_kept(const struct state *s, const char *app) {
    map_each_while (s->backups, const Orlop__DataEntry, e, &s->data_records)
        if (str_eq(e->app, app)) return true;
    return false;
}

void data_apps_prune(struct state *s) {
    const char *name;
    void *row;
    map_each_while (map_len(&s->data_apps), const Orlop__DataEntry, e, &s->data_records)
        if ((row = map_get(&s->data_apps, e->app))) row_usage(row)->users++;
    for (size_t i = 0; map_next(&s->data_apps, &i, &name, &row);) {
        const Orlop__Swap *w =
            snaps_find_app_swap(s, name); /* a restore records its data at the end */
        const bool has_data =
            row_usage(row)->users || (w && w->phase < ORLOP__SWAP__PHASE__STARTING);
        row_usage(row)->users = 0;
        const struct app *a = state_app(s, name);
        if (!has_data || (a && !a->removing)) row_free(map_del(&s->data_apps, name));
    }
}
