// SPDX-License-Identifier: Apache-2.0
#include "shared_paths.h"

#include "restore_plan.h"
#include "scheduler/features/snapshots/state/binds.h"

static bool is_host_data(const Orlop__SnapPlace *p) {
    return snap_is_bind(p) && !p->project_file;
}

/* PATH relative to the first host path of U that contains it, or NULL. */
static const char *find_in_upload(const Orlop__BackupUpload *u, const char *path) {
    for (size_t i = 0; i < u->n_parts; i++) {
        const Orlop__SnapPlace *p = u->parts[i]->place;
        const char *below = is_host_data(p) ? subpath_of(path, p->path) : NULL;
        if (below) return below;
    }
    return NULL;
}

/* --- the order of the apps --- */

static bool is_below_path_of_other_app(const Orlop__BackupCatalog *c, const Orlop__BackupApp *app,
                                       const char *path) {
    for (size_t i = 0; i < c->n_apps; i++)
        for (size_t k = 0; c->apps[i] != app && k < c->apps[i]->n_uploads; k++)
            if (!str_empty(find_in_upload(c->apps[i]->uploads[k], path))) return true;
    return false;
}

static bool has_inner_path(const Orlop__BackupCatalog *c, const Orlop__BackupApp *app) {
    for (size_t i = 0; i < app->n_uploads; i++)
        for (size_t k = 0; k < app->uploads[i]->n_parts; k++) {
            const Orlop__SnapPlace *p = app->uploads[i]->parts[k]->place;
            if (snap_is_bind(p) && is_below_path_of_other_app(c, app, p->path)) return true;
        }
    return false;
}

void shared_paths_order_apps(Orlop__BackupCatalog *c) {
    size_t n_first = 0;
    for (size_t i = 0; i < c->n_apps; i++) {
        Orlop__BackupApp *app = c->apps[i];
        if (has_inner_path(c, app)) continue;
        c->apps[i] = c->apps[n_first];
        c->apps[n_first++] = app;
    }
}

/* --- paths that are already restored --- */

static bool app_has_restored(const struct state *s, const Orlop__BackupApp *app,
                             const Orlop__SwapFill *f) {
    const Orlop__BackupRecovery *m = backups_get(s)->recovery;
    for (size_t i = 0; i < app->n_uploads; i++) {
        const Orlop__BackupUpload *u = app->uploads[i];
        const char *node = restore_plan_lookup_value(m->nodes, m->n_nodes, u->node);
        if (str_eq(node ? node : u->node, f->node) && find_in_upload(u, f->place->path))
            return !backups_is_restoring(s, app->status->app);
    }
    return false;
}

void shared_paths_keep_restored(const struct state *s, const Orlop__BackupCatalog *c,
                                Orlop__Swap *w) {
    for (size_t i = 0; i < w->n_fills; i++) {
        Orlop__SwapFill *f = w->fills[i];
        for (size_t k = 0; snap_is_bind(f->place) && !f->if_missing && k < c->n_apps; k++)
            f->if_missing = app_has_restored(s, c->apps[k], f);
    }
}

/* --- containers that wait --- */

const char *shared_paths_find_awaited_app(const struct state *s, const Orlop__Service *def) {
    const Orlop__BackupRecovery *m = backups_get(s) ? backups_get(s)->recovery : NULL;
    for (size_t i = 0; m && def->n_mounts && i < m->n_apps; i++) {
        const struct app *a = state_app(s, m->apps[i]);
        if (a && binds_uses_data_of(def, a->spec->app)) return a->name;
    }
    return NULL;
}
