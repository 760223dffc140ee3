// SPDX-License-Identifier: Apache-2.0
#include "image_volumes.h"

#include <errno.h>
#include <jansson.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/model/limits.h"
#include "proto/model/microvm.h"
#include "up.h"

struct borrower {
    struct compose_project *project;
    const struct volume_lender *lenders;
    struct err *err;
    const Orlop__App *app;
    struct arena *arena;
    Orlop__Service *service;
    struct strv visited;
};

/* A VOLUME path in an image may have a trailing slash. */
static bool has_mount_at(const Orlop__Service *s, const char *target) {
    for (size_t i = 0; i < s->n_mounts; i++) {
        const char *own = s->mounts[i]->target;
        if (!str_starts(target, own)) continue;
        const char *rest = target + strlen(own);
        if (!rest[strspn(rest, "/")]) return true;
    }
    return false;
}

/* Returns false if the arena A is full. */
static bool add_mount(Orlop__Service *s, const Orlop__Mount *mount, struct arena *a) {
    if (has_mount_at(s, mount->target)) return true;
    Orlop__Mount **all = arena_alloc(a, (s->n_mounts + 1) * sizeof *all);
    Orlop__Mount *copy = arena_alloc(a, sizeof *copy);
    if (!all || !copy) return false;
    for (size_t i = 0; i < s->n_mounts; i++) all[i] = s->mounts[i];
    *copy = *mount;
    all[s->n_mounts++] = copy;
    s->mounts = all;
    return true;
}

static size_t index_of(const Orlop__App *app, const Orlop__Service *s) {
    size_t i = 0;
    while (app->services[i] != s) i++;
    return i;
}

void image_volumes_flag_source_services(struct compose_project *p, const Orlop__App *app,
                                        struct volume_lender *ret) {
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *s = app->services[i];
        const char *item;
        for (size_t k = 0; !microvm_wanted(s) && (item = compose_volumes_from(p, s->name, k));
             k++) {
            const Orlop__Service *owner = up_find_service(app, item, strcspn(item, ":"));
            if (owner && !microvm_wanted(owner)) ret[index_of(app, owner)].lends = true;
        }
    }
}

static int mount_image_declared_volumes(struct borrower *b, const Orlop__Service *owner,
                                        bool read_only) {
    const char *config = b->lenders[index_of(b->app, owner)].config_json;
    if (!config) return 0;
    json_auto_t *image = json_loads(config, 0, NULL);
    json_t *volumes = json_object_get(json_object_get(image, "config"), "Volumes"), *value;
    const char *path;
    if (json_object_size(volumes) > LIMIT_MOUNTS)
        return err_say(b->err, -E2BIG, "image '%s' declares more than %d volumes", owner->image,
                       LIMIT_MOUNTS);
    json_object_foreach(volumes, path, value) {
        Orlop__Mount mount = ORLOP__MOUNT__INIT;
        mount.kind = ORLOP__MOUNT__KIND__VOLUME;
        mount.target = arena_strdup(b->arena, path);
        mount.of_service = owner->name;
        mount.read_only = read_only;
        if (*path != '/' || has_mount_at(owner, path)) continue;
        if (!mount.target || !add_mount(b->service, &mount, b->arena))
            return err_say(b->err, -E2BIG, "service %s has too many volumes", b->service->name);
    }
    return 0;
}

static int resolve_volumes_from_chain(struct borrower *b, const char *service, bool read_only) {
    const char *item;
    int r = 0;
    for (size_t i = 0; !r && (item = compose_volumes_from(b->project, service, i)); i++) {
        const Orlop__Service *owner = up_find_service(b->app, item, strcspn(item, ":"));
        if (!owner || microvm_wanted(owner) || strv_has(&b->visited, owner->name)) continue;
        ensure(strv_add(&b->visited, owner->name) == 0);
        bool restricted = read_only || str_ends(item, ":ro");
        r = resolve_volumes_from_chain(
            b, owner->name,
            restricted); /* the owner's volumes_from overrides its image's volumes */
        if (!r) r = mount_image_declared_volumes(b, owner, restricted);
    }
    return r;
}

int image_volumes_apply_volumes_from(struct compose_project *p, Orlop__App *app,
                                     const struct volume_lender *lenders, struct arena *a,
                                     struct err *err) {
    bool any = false;
    for (size_t i = 0; i < app->n_services; i++) any |= lenders[i].config_json != NULL;
    if (!any) return 0;
    int r = 0;
    for (size_t i = 0; !r && i < app->n_services; i++) {
        Orlop__Service *s = app->services[i];
        struct borrower b = {
            .project = p, .lenders = lenders, .err = err, .app = app, .arena = a, .service = s};
        if (!microvm_wanted(s))
            r = resolve_volumes_from_chain(&b, *s->pre_start_of ? s->pre_start_of : s->name, false);
        strv_fini(&b.visited);
    }
    return r;
}

void image_volumes_copy_inherited_mounts(const Orlop__Service *from, Orlop__Service *to,
                                         struct arena *a) {
    for (size_t i = 0; i < from->n_mounts; i++)
        if (*from->mounts[i]->of_service) ensure(add_mount(to, from->mounts[i], a));
}
