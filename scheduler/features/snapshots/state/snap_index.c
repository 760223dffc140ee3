// SPDX-License-Identifier: Apache-2.0
#include "snap_index.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/snapshot_names.h"
#include "scheduler/state/rows.h"
#include "snaps.h"

/* --- rows by app and by subset ---------------------------------------------------------------- */

static bool is_in_subset(const Orlop__Snap *m, enum snap_subset subset) {
    const bool member[SNAPS__SUBSETS] = {
        [SNAPS_AUTOMATIC] = snap_is_automatic(m),
        [SNAPS_IMPORTED] = m->imported,
        [SNAPS_OF_SANDBOXES] = m->of_sandbox,
        [SNAPS_SALVAGED] = *m->salvaged_node && !m->imported,
        [SNAPS_TEMPORARY] = snap_is_temporary(m->name),
    };
    return member[subset];
}

static void free_app_rows(void *rows) {
    map_fini(rows);
    mem_free(rows);
}

static int add_to_app(struct snap_index *x, const char *key, Orlop__Snap *m) {
    struct map *rows = map_get(&x->apps, m->app);
    if (!rows && (!(rows = mem_zalloc(sizeof *rows)) || map_set(&x->apps, m->app, rows) < 0)) {
        mem_free(rows);
        return -ENOMEM;
    }
    return map_set(rows, key, m);
}

static void remove_from_app(struct snap_index *x, const char *key, const char *app) {
    struct map *rows = map_get(&x->apps, app);
    map_del(rows, key);
    if (!map_len(rows)) free_app_rows(map_del(&x->apps, app));
}

/* A row that stays in an index is replaced in place, which keeps its position. */
int snap_index_replace(struct snap_index *x, const char *key, const Orlop__Snap *old,
                       Orlop__Snap *m) {
    if (old && !(m && str_eq(m->app, old->app))) remove_from_app(x, key, old->app);
    int r = m ? add_to_app(x, key, m) : 0;

    for (enum snap_subset i = 0; !r && i < SNAPS__SUBSETS; i++) {
        if (m && is_in_subset(m, i))
            r = map_set(&x->subsets[i], key, m);
        else
            map_del(&x->subsets[i], key);
    }
    return r;
}

/* --- totals ----------------------------------------------------------------------------------- */

void snaps_use_add(struct snaps_use *sum, struct snaps_use more) {
    sum->snaps += more.snaps;
    sum->of_sandboxes.snaps += more.of_sandboxes.snaps;
    sum->of_sandboxes.state_bytes += more.of_sandboxes.state_bytes;
    sum->of_sandboxes.file_bytes += more.of_sandboxes.file_bytes;
    sum->swaps += more.swaps;
    sum->state_bytes += more.state_bytes;
    sum->file_bytes += more.file_bytes;
}

static void subtract(struct snaps_use *sum, struct snaps_use less) {
    sum->snaps -= less.snaps;
    sum->of_sandboxes.snaps -= less.of_sandboxes.snaps;
    sum->of_sandboxes.state_bytes -= less.of_sandboxes.state_bytes;
    sum->of_sandboxes.file_bytes -= less.of_sandboxes.file_bytes;
    sum->swaps -= less.swaps;
    sum->state_bytes -= less.state_bytes;
    sum->file_bytes -= less.file_bytes;
}

int snap_index_charge(struct snap_index *x, const char *tenant, struct snaps_use use) {
    struct snaps_use *own = map_get(&x->owners, tenant);
    if (!own && (!(own = mem_zalloc(sizeof *own)) || map_set(&x->owners, tenant, own) < 0)) {
        mem_free(own);
        return -ENOMEM;
    }
    snaps_use_add(own, use);
    snaps_use_add(&x->all, use);
    return 0;
}

void snap_index_refund(struct snap_index *x, const char *tenant, struct snaps_use use) {
    struct snaps_use *own = map_get(&x->owners, tenant);
    if (!own) return; /* only an empty manifest is left, which costs nothing */
    subtract(own, use);
    subtract(&x->all, use);
    if (!own->snaps && !own->state_bytes) mem_free(map_del(&x->owners, tenant));
}

struct snaps_use snap_index_use_of_owner(const struct snap_index *x, const char *tenant) {
    const struct snaps_use *own = map_get(&x->owners, tenant);
    return own ? *own : (struct snaps_use){0};
}

struct snaps_use snap_index_use_of_tenants(const struct snap_index *x) {
    struct snaps_use sum = x->all;
    subtract(&sum, snap_index_use_of_owner(x, ""));
    return sum;
}

void snap_index_fini(struct snap_index *x) {
    rows_fini(&x->apps, free_app_rows);
    for (size_t i = 0; i < SNAPS__SUBSETS; i++) map_fini(&x->subsets[i]);
    rows_fini(&x->owners, mem_free);
}
