// SPDX-License-Identifier: Apache-2.0
#include "clone_inert.h"

#include <errno.h>

#include "binds.h"
#include "pb_list.h"
#include "proto/model/microvm.h"

/* Driver options store the data elsewhere, and may contain a password. */
static Orlop__Volume *find_plain_volume(const Orlop__App *app, const char *key) {
    for (size_t i = 0; i < app->n_volumes; i++)
        if (str_eq(app->volumes[i]->key, key))
            return app->volumes[i]->n_options ? NULL : app->volumes[i];
    return NULL;
}

static bool is_copied(const Orlop__App *app, const Orlop__Service *d, const Orlop__Mount *m,
                      const Orlop__Snap *snap) {
    if (m->kind == ORLOP__MOUNT__KIND__VOLUME) return find_plain_volume(app, m->source) != NULL;
    return !microvm_wanted(d) && binds_is_host_path(d, m) && binds_find_part(snap, m->source);
}

static Orlop__Service *make_inert_service(struct arena *a, const Orlop__App *app,
                                          const Orlop__Service *d, const Orlop__Snap *snap) {
    Orlop__Service *inert = pb_new(a, service);
    if (!inert) return NULL;
    inert->name = d->name;
    inert->image = d->image;
    inert->image_digest = d->image_digest;
    inert->never_pull = d->never_pull;
    inert->network_mode = "none";
    inert->placement = d->placement;

    /* These two determine how a volume is stored. */
    inert->isolation = d->isolation;
    inert->userns_mode = d->userns_mode;

    for (size_t i = 0; i < d->n_mounts; i++) {
        if (!is_copied(app, d, d->mounts[i], snap)) continue;
        d->mounts[i]->of_checkout = false;
        PB_LIST_ADD(a, inert, mounts, d->mounts[i]);
    }
    return inert;
}

int clone_make_inert(struct arena *a, Orlop__App *app, const Orlop__Snap *snap) {
    Orlop__App inert = ORLOP__APP__INIT;
    inert.name = app->name;
    inert.tenant = app->tenant;
    for (size_t i = 0; i < app->n_services; i++)
        if (!app->services[i]->schedule)
            PB_LIST_ADD(a, &inert, services, make_inert_service(a, app, app->services[i], snap));
    for (size_t i = 0; i < app->n_volumes; i++) {
        app->volumes[i]->n_labels = 0;
        if (!app->volumes[i]->n_options) PB_LIST_ADD(a, &inert, volumes, app->volumes[i]);
    }
    *app = inert;
    return a->exhausted ? -ENOMEM : 0;
}
