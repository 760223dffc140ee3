// SPDX-License-Identifier: Apache-2.0
#include "data_only.h"

#include <errno.h>

#include "binds.h"
#include "info.h"
#include "pb_list.h"
#include "proto/model/restore_operand.h"
#include "rollback_internal.h"
#include "scheduler/state/data/data_apps.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/data_list.h"

Orlop__App *data_only_manifest(struct arena *a, const struct state *s, const char *app) {
    const Orlop__App *last = data_apps_find_removed_manifest(s, app);
    if (last) return arena_copy(a, &last->base);
    Orlop__App *m = pb_new(a, app);
    if (!m) return NULL;
    m->name = arena_strdup(a, tenant_bare(app));
    m->tenant = arena_strdup(a, tenant_of(app).name);
    return m;
}

bool data_only_is_files_only_swap(const struct state *s, const Orlop__Swap *w) {
    return s->rules >= RULES_DATA_RECORDS && w->kind == ORLOP__SWAP__KIND__ROLLBACK &&
           !w->n_services && !*w->manifest;
}

int data_only_keep_definition(struct state *s, const Orlop__Swap *w) {
    char key[TENANT_FULL_MAX];
    if (!data_only_is_files_only_swap(s, w) || data_deployed_app(s, w->app) ||
        data_apps_find_removed_manifest(s, w->app))
        return 0;
    const Orlop__Snap *m = snaps_find(s, tenant_beside(w->app, w->snapshot, key));
    const Orlop__App *saved = m ? snaps_manifest(s, m->manifest) : NULL;
    return saved && !lacks_definition(saved) ? data_apps_keep_removed_manifest(s, saved) : 0;
}

static bool is_mounted_by_any(const Orlop__App *app, const char *path) {
    for (size_t i = 0; i < app->n_services; i++)
        if (binds_mounts_at_or_below(app->services[i], path)) return true;
    return false;
}

int data_only_plan_project_files(struct rollback *b) {
    for (size_t i = 0; !b->options->n_services && i < b->snap->n_parts; i++) {
        const Orlop__SnapPart *p = b->snap->parts[i];
        const struct node *n = state_node(b->s, p->node);
        if (!p->place->project_file ||
            (!b->snap->data_only && is_mounted_by_any(b->spec->app, p->place->path)) || !n ||
            !n->up || !snap_live_node_with_part(b->s, p, NULL))
            continue;
        Orlop__SwapFill *f = rollback__add_part_restore(b, p->place, n, p);
        if (!f) return -ENOMEM;
        f->if_missing = true;
    }
    return 0;
}

/* A host path returns to the node that has it now, or else stays where it was downloaded. */
static int plan_unmounted_restore(struct rollback *b, const struct data_list *present,
                                  const Orlop__SnapPart *p, struct err *why) {
    const struct node *n = snap_live_node_with_part(b->s, p, state_node(b->s, p->node));
    bool relocates = false;
    if (!n) return rollback__fail_part_unavailable(b, p, why);
    for (size_t i = 0; i < present->n; i++) {
        const Orlop__DataEntry *e = present->v[i];
        const struct node *home = state_node(b->s, e->node);
        if (!home || !data_is_in_snapshot_part(e, b->snap, p)) continue;
        if (home->up) n = home;
        relocates |= !home->up;
        if (!home->up && *e->service) binds_plan_service_node(b->arena, b->swap, e->service, n);
    }
    int r = binds_check_unshared(n, b->snap->app, p->place->path, why);
    if (r < 0) return r;
    Orlop__SwapFill *f = rollback__add_part_restore(b, p->place, n, p);
    if (!f) return -ENOMEM;
    f->overwrite = b->options->binds == ROLLBACK_BINDS_OVERWRITE;
    f->if_missing = b->options->binds == ROLLBACK_BINDS_LEAVE && !relocates;
    if (f->if_missing)
        rollback__note(b, "host path %.200s is left unchanged, unless it is missing or empty",
                       p->place->path);
    return strv_add(&b->host_paths, p->place->path);
}

static bool selects_volume(const struct rollback_options *o, const char *volume) {
    for (size_t i = 0; i < o->n_services; i++)
        if (restore_operand_matches_volume(o->services[i], tenant_bare(volume))) return true;
    return false;
}

int data_only_plan_restore(struct rollback *b, struct err *why) {
    const struct rollback_options *o = b->options;
    auto_data_list struct data_list present = {0};
    int r = data_list(b->s, (struct data_filter){.app = b->snap->app}, &present);
    for (size_t i = 0; !r && i < b->snap->n_parts; i++) {
        const Orlop__SnapPart *p = b->snap->parts[i];
        if (b->by_volume && !selects_volume(o, p->place->volume)) continue;
        if (*p->place->volume)
            r = rollback__plan_volume_restore(b, p, why);
        else if (snap_is_bind(p->place) && !p->place->project_file && !o->n_services)
            r = plan_unmounted_restore(b, &present, p, why);
    }
    if (!r && o->n_services && !b->by_volume) r = rollback__plan_bind_restores(b, why);
    if (!r && o->n_services && !b->swap->n_fills)
        r = err_say(why, -ENOENT, "this copy has no data of service %.64s", o->services[0]);
    if (!b->app && b->snap->data_only && !str_eq(tenant_bare(b->snap->app), DATA_NO_APP))
        rollback__note(b, "this copy has only its data; `orlop up` starts it");
    if (!r) r = data_only_plan_project_files(b);
    return r < 0 ? r : data_check_swap(b->s, b->swap, why);
}
