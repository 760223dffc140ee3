// SPDX-License-Identifier: Apache-2.0
#include "deployer_images.h"

#include <errno.h>

#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/bind_image.h"
#include "proto/model/built_image.h"
#include "scheduler/state/previews.h"
#include "scheduler/state/release/app_history.h"
#include "state/images.h"

static bool image_is_in_app_history(const struct app *a, const char *digest) {
    const struct spec *p;
    for (size_t i = 0; a && (p = app_history_at(a, i)); i++) {
        if (images_app_uses(p->app, digest)) return true;
        if (!p->restricted) break;
    }
    return false;
}

static bool is_used_by_others(const struct state *s, const char *app, const char *digest) {
    const char *name;
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, &name, &value);)
        if (!str_eq(name, app) && images_app_uses(((const struct app *) value)->spec->app, digest))
            return true;
    return false;
}

/* A promotion has checked the right to both apps. */
static bool was_promoted_to(const struct state *s, const char *app, const char *digest) {
    const Orlop__StoredSource *source = map_get(&s->sources, app);
    const Orlop__Promotion *p = source ? source->promotion : NULL;
    for (size_t i = 0; p && i < p->n_images; i++)
        if (str_eq(p->images[i]->digest, digest)) return true;
    return false;
}

/* Whether the app's deployer has uploaded or built it. */
static bool is_own_name(const char *full, const char *app) {
    const char *tag = strrchr(full, ':');
    return built_image_is_of(full, app) ||
           (str_starts(full, BIND_IMAGE_PREFIX) && tag && str_eq(tag + 1, app));
}

/* A preview may use the images of its original. */
static bool is_image_of_original(const struct state *s, const char *app, const char *digest) {
    const Orlop__Preview *m = state_preview(s, app);
    return m && image_is_in_app_history(state_app(s, m->original), digest);
}

static bool deployer_may_run_image(const struct state *s, const char *app, const char *digest) {
    const Orlop__ImageName *m;
    bool local = false;
    if (image_is_in_app_history(state_app(s, app), digest)) return true;
    if (was_promoted_to(s, app, digest) || is_image_of_original(s, app, digest)) return true;
    for (size_t i = 0; (m = images_next(s, &i));) {
        if (!str_eq(m->digest, digest) || m->origin != ORLOP__IMAGE_ORIGIN__IMAGE_FILE) continue;
        if (is_own_name(m->name, app)) return true;
        local = true;
    }
    return !local;
}

static int check_image(const struct state *s, const char *app, const Orlop__Service *d,
                       const char *image, const char *digest, struct err *why) {
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    /* Without a digest, the node would look the name up. */
    const Orlop__ImageName *named =
        !*digest && image_name_parse(image, &full, hex, NULL) == 0 && full ? images_find(s, full)
                                                                           : NULL;
    if (named) digest = named->digest;
    if (!*digest || deployer_may_run_image(s, app, digest)) return 0;
    return err_say(why, -EPERM,
                   "service %.64s: the image %.100s was built or imported, not pulled: only an "
                   "administrator can give this to app %s",
                   d->name, image, app);
}

int deployer_images_check(const struct state *s, const Orlop__App *app, struct err *why) {
    int r = 0;
    for (size_t i = 0; !r && i < app->n_services; i++) {
        const Orlop__Service *d = app->services[i];
        r = check_image(s, app->name, d, d->image, d->image_digest, why);
        for (size_t k = 0; !r && k < d->n_mounts; k++)
            if (d->mounts[k]->kind == ORLOP__MOUNT__KIND__IMAGE)
                r = check_image(s, app->name, d, d->mounts[k]->source, d->mounts[k]->image_digest,
                                why);
    }
    return r;
}

int deployer_images_check_pull(const struct state *s, const char *app, const char *image,
                               struct err *why) {
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    const Orlop__ImageName *m =
        image_name_parse(image, &full, hex, NULL) == 0 && full ? images_find(s, full) : NULL;
    if (full && str_starts(full, BUILT_IMAGE_PREFIX))
        return err_say(why, -EPERM, "%.100s is the name of a build, and cannot be pulled", image);
    if (!m || m->origin != ORLOP__IMAGE_ORIGIN__IMAGE_FILE) return 0;
    if (image_is_in_app_history(state_app(s, app), m->digest) &&
        !is_used_by_others(s, app, m->digest))
        return 0;
    return err_say(
        why, -EPERM,
        "%.100s is a built or imported image; a deploy token cannot replace it by a pull", image);
}

bool deployer_images_has_name(const struct state *s, const char *full) {
    const Orlop__ImageName *m = images_find(s, full);
    return m && *m->digest;
}

static bool is_permitted_base(const Orlop__BuildPermission *permission, const char *full) {
    for (size_t i = 0; i < permission->n_base_images; i++)
        if (images_name_expands_to(permission->base_images[i], full)) return true;
    return false;
}

int deployer_images_list_bases(const struct state *s, const Orlop__BuildPermission *permission,
                               Orlop__UnprivilegedBuild *ret, struct arena *a) {
    const struct app *app = state_app(s, ret->app);
    const Orlop__ImageName *m;
    size_t n = 1;
    for (size_t i = 0; images_next(s, &i);) n++;
    ret->allowed_images = arena_alloc(a, n * sizeof(char *));
    ret->denied_images = arena_alloc(a, n * sizeof(char *));
    if (!ret->allowed_images || !ret->denied_images) return -ENOMEM;

    /* An image with several names can be in both lists, and is then allowed. */
    for (size_t i = 0; (m = images_next(s, &i));) {
        if (m->origin != ORLOP__IMAGE_ORIGIN__IMAGE_FILE || !*m->digest) continue;
        if (is_own_name(m->name, ret->app) || is_permitted_base(permission, m->name) ||
            image_is_in_app_history(app, m->digest) || is_image_of_original(s, ret->app, m->digest))
            ret->allowed_images[ret->n_allowed_images++] = m->digest;
        else
            ret->denied_images[ret->n_denied_images++] = m->digest;
    }
    return 0;
}
