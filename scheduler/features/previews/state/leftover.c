// SPDX-License-Identifier: Apache-2.0
#include "leftover.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/model/bind_image.h"
#include "proto/model/built_image.h"
#include "scheduler/features/images/state/images.h"
#include "scheduler/features/snapshots/state/apply_snap.h"
#include "scheduler/features/snapshots/state/binds.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/features/variables/state/variables.h"
#include "scheduler/state/data/data_apps.h"
#include "scheduler/state/data/data_records.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/removed_clones.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/tables.h"

enum { IMAGES_LISTED_MAX = 128 }; /* garbage collection removes the others later */

/* --- volumes --------------------------------------------------------------------------------- */

/* All volumes of a clone are named like this. Other keys of state.homes have characters that volume names lack. */
static bool has_volume_prefix(const char *key, const char *app) {
    return str_starts(key, app) && key[strlen(app)] == '_' && !strpbrk(key, "/@:");
}

/* "a_b_c" can also be volume c of app a_b. */
static bool is_volume_of_other_app(const struct state *s, const char *volume, const char *app) {
    map_each (const Orlop__DataEntry, e, &s->data_records)
        if (str_eq(e->name, volume) && *e->app && !str_eq(e->app, app)) return true;
    return volname_user(s, volume, NULL) != NULL;
}

/* Includes the volumes that only earlier revisions had, which `down -v` keeps. */
static int list_volumes(const struct state *s, const char *app, struct strv *ret) {
    const char *key;
    int r = 0;
    for (size_t i = 0; !r && map_next(&s->homes, &i, &key, NULL);)
        if (has_volume_prefix(key, app) && !is_volume_of_other_app(s, key, app))
            r = strv_add(ret, key);
    map_each_while (!r, const Orlop__DataEntry, e, &s->data_records)
        if (e->kind == DATA_KIND(VOLUME) && has_volume_prefix(e->name, app) &&
            !strv_has(ret, e->name) && !is_volume_of_other_app(s, e->name, app))
            r = strv_add(ret, e->name);
    return r;
}

static int delete_volumes(struct state *s, const char *app, struct err *why) {
    auto_strv struct strv volumes = {0};
    int r = list_volumes(s, app, &volumes);
    for (size_t i = 0; !r && i < volumes.n; i++) {
        if (!state__can_add_volume_tombstone(s, volumes.v[i]))
            return err_say(why, -EBUSY, "too many volumes are being removed");
        locality_forget_everywhere(s, volumes.v[i]);
        data_records_forget_volume(s, volumes.v[i], NULL);
        r = state__add_volume_tombstone(s, volumes.v[i], s->applied_idx);
    }
    return r;
}

/* --- a new name ------------------------------------------------------------------------------ */

static bool is_record_of_app(const Orlop__DataEntry *e, const void *app) {
    return str_eq(e->app, app);
}

static bool has_data(const struct state *s, const char *app) {
    const char *key;
    map_each (const Orlop__DataEntry, e, &s->data_records)
        if (is_record_of_app(e, app)) return true;
    for (size_t i = 0; map_next(&s->homes, &i, &key, NULL);)
        if (has_volume_prefix(key, app)) return true;
    return removed_clones_original_of(s, app) != NULL;
}

static const char *describe_use(const struct state *s, const char *app) {
    const Orlop__Swap *w = snaps_find_app_swap(s, app);
    if (state_app(s, app) || (w && !snaps_swap_is_over(w))) return "already exists";
    if (has_data(s, app)) return "has volumes";
    if (snaps_next_of_app(s, app, &(size_t){0})) return "has snapshots";
    if (variables_find(s, app)) return "has stored variables";
    if (map_get(&s->sources, app)) return "has a Git source";
    return map_get(&s->preview_settings, app) ? "has preview settings" : NULL;
}

int preview_check_name_is_unused(const struct state *s, const char *app, struct err *why) {
    const char *use = describe_use(s, app);
    if (!use) return 0;
    return err_say(why, -EEXIST, "app %s %s; choose another name for the preview", app, use);
}

/* --- images ---------------------------------------------------------------------------------- */

static void add_digest(Orlop__Preview *m, const char *digest, struct arena *a) {
    if (*digest && m->n_image_digests < IMAGES_LISTED_MAX)
        PB_LIST_ADD_WORD(a, m, image_digests, digest);
}

/* Compose names a built image APP-SERVICE, unless the service has `image`. */
static int add_service_images(Orlop__Preview *m, const Orlop__Service *d, struct arena *a) {
    add_digest(m, d->image_digest, a);
    for (size_t i = 0; i < d->n_mounts; i++) add_digest(m, d->mounts[i]->image_digest, a);

    char hex[IMAGE_HEX_MAX];
    auto_free char *full = NULL, *name = mem_printf("%s-%s", m->app, d->name);
    const int r = name ? image_name_parse(name, &full, hex, NULL) : -ENOMEM;
    if (r == -ENOMEM) return r;
    if (full && images_name_expands_to(d->image, full) && m->n_image_names < IMAGES_LISTED_MAX)
        PB_LIST_ADD_WORD(a, m, image_names, full);
    return 0;
}

int preview_list_images(const struct state *s, Orlop__Preview *m, struct arena *a) {
    const struct app *app = state_app(s, m->app);
    const struct spec *p;
    int r = 0;
    for (size_t i = 0; app && (p = app_history_at(app, i)); i++)
        for (size_t k = 0; !r && k < p->app->n_services; k++)
            r = add_service_images(m, p->app->services[k], a);
    return a->exhausted ? -ENOMEM : r;
}

bool preview_owns_image_name(const Orlop__Preview *m, const char *full) {
    const char *tag = strrchr(full, ':');
    const bool is_upload = str_starts(full, BIND_IMAGE_PREFIX) && tag && str_eq(tag + 1, m->app);
    return is_upload || built_image_is_of(full, m->app) ||
           pb_list_has(m->image_names, m->n_image_names, full);
}

/* The leader has removed the tags from the nodes that are up. */
static void delete_image_names(struct state *s, const Orlop__Preview *m) {
    const Orlop__ImageName *name;
    for (size_t i = 0; (name = images_next(s, &i));)
        if (preview_owns_image_name(m, name->name)) row_free(map_del(&s->images, name->name));
}

/* --- everything ------------------------------------------------------------------------------ */

int preview_delete_snapshots(struct state *s, const char *app) {
    const Orlop__Snap *m;
    int r = 0;
    while (!r && (m = snaps_next_of_app(s, app, &(size_t){0}))) {
        Orlop__SnapRemoveRequest q = ORLOP__SNAP_REMOVE_REQUEST__INIT;
        q.name = m->name;
        r = apply__snap_remove(s, &q, NULL);
    }
    return r;
}

int preview_delete_leftovers(struct state *s, const Orlop__Preview *m, struct err *why) {
    int r = apply__end_swap_on_app_removal(s, m->app, true);
    if (!r) r = delete_volumes(s, m->app, why);
    if (!r) r = preview_delete_snapshots(s, m->app);
    if (r < 0) return r;

    if (snaps_find_app_swap(s, m->app)) snaps__delete_swap(s, m->app);
    binds_forget_service_nodes(s, m->app);
    data_records_remove(s, is_record_of_app, m->app);
    data_apps_prune(s);
    removed_clones_forget(s, m->app);
    variables_remove_all(s, m->app);
    delete_image_names(s, m);
    return 0;
}
