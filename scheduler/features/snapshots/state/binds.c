// SPDX-License-Identifier: Apache-2.0
#include "binds.h"

#include <errno.h>

#include "pb_list.h"
#include "scheduler/state/data/locality.h"

bool binds_mounts_at_or_below(const Orlop__Service *def, const char *path) {
    for (size_t i = 0; i < def->n_mounts; i++)
        if (binds_is_host_path(def, def->mounts[i]) && subpath_of(def->mounts[i]->source, path))
            return true;
    return false;
}

bool binds_can_access_path(const Orlop__Service *def, const char *path) {
    for (size_t i = 0; i < def->n_mounts; i++) {
        const Orlop__Mount *m = def->mounts[i];
        if (binds_is_host_path(def, m) && !m->read_only && subpath_of(path, m->source)) return true;
    }
    return binds_mounts_at_or_below(def, path);
}

const Orlop__SnapPart *binds_find_part(const Orlop__Snap *snap, const char *path) {
    for (size_t i = 0; i < snap->n_parts; i++)
        if (subpath_of(path, snap->parts[i]->place->path)) return snap->parts[i];
    return NULL;
}

int binds_check_unshared(const struct node *n, const char *app, const char *path, struct err *why) {
    list_each_entry (const struct task, t, &n->tasks, node_link) {
        if (t->holds && !str_eq(t->service->app->name, app) &&
            binds_mounts_at_or_below(t->def->def, path))
            return err_say(why, -EBUSY, "app %s also uses host path %.120s; stop that app first",
                           tenant_bare(t->service->app->name), path);
    }
    return 0;
}

void binds_plan_service_node(struct arena *a, Orlop__Swap *w, const char *service,
                             const struct node *n) {
    char key[LOCALITY_COPY_MAX];
    const char *previous = locality_node(n->state, locality_bind_key(w->app, service, key));
    const struct app *app = state_app(n->state, w->app);
    if (!previous && app && app->origin && str_eq(app->origin, n->name)) return;
    Orlop__BindHome *home = pb_new(a, bind_home);
    if (!home) return;
    home->service = arena_strdup(a, service);
    home->node = n->name;
    if (previous) home->previous = arena_strdup(a, previous);
    PB_LIST_ADD(a, w, bind_homes, home);
}

int binds_record_service_nodes(struct state *s, const Orlop__Swap *w) {
    char key[LOCALITY_COPY_MAX];
    int r = 0;
    for (size_t i = 0; !r && i < w->n_bind_homes; i++) {
        const Orlop__BindHome *home = w->bind_homes[i];
        const char *node = w->back ? home->previous : home->node;
        locality_forget(s, locality_bind_key(w->app, home->service, key));
        if (state_node(s, node)) r = locality_record_volume_node(s, key, node, 0);
    }
    return r;
}

void binds_forget_service_nodes(struct state *s, const char *app) {
    char prefix[LOCALITY_COPY_MAX];
    const char *key;
    locality_bind_key(app, "", prefix);
    for (size_t i = 0; !tenant_of(app).set && map_next(&s->homes, &i, &key, NULL);)
        if (str_starts(key, prefix)) locality_forget(s, key);
}
