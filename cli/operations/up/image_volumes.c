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
    const struct app_images *how;
    const Orlop__App *app;
    struct arena *arena;
    Orlop__Service *service;
    struct strv visited;
};

/* An image may write a trailing slash. */
static bool has_target(const Orlop__Service *s, const char *target) {
    for (size_t i = 0; i < s->n_mounts; i++) {
        const char *own = s->mounts[i]->target;
        if (!str_starts(target, own)) continue;
        const char *rest = target + strlen(own);
        if (!rest[strspn(rest, "/")]) return true;
    }
    return false;
}

static void add_mount(Orlop__Service *s, const Orlop__Mount *mount, struct arena *a) {
    if (has_target(s, mount->target)) return;
    Orlop__Mount **all = need(arena_alloc(a, (s->n_mounts + 1) * sizeof *all));
    for (size_t i = 0; i < s->n_mounts; i++) all[i] = s->mounts[i];
    all[s->n_mounts] = need(arena_alloc(a, sizeof *mount));
    *all[s->n_mounts++] = *mount;
    s->mounts = all;
}

static int borrow_declared(struct borrower *b, const Orlop__Service *owner, bool read_only) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    struct err err = {0};
    void *response;
    q.name = *owner->image_digest ? owner->image_digest : owner->image;
    int r = client_try(b->how->client, ORLOP__METHOD__IMAGE_INSPECT, &q.base,
                       &orlop__image_info__descriptor, b->arena, &response, &err);
    if (r == -ENOENT && !*owner->image_digest) return 0; /* not pulled: --dry-run or --no-deps */
    if (r < 0)
        return cli_fail(cli_exit_of(r), "volumes_from %s: image '%s': %s", owner->name,
                        owner->image, err.text);
    json_auto_t *image = json_loads(((const Orlop__ImageInfo *) response)->config_json, 0, NULL);
    json_t *volumes = json_object_get(json_object_get(image, "config"), "Volumes"), *value;
    const char *path;
    if (json_object_size(volumes) > LIMIT_MOUNTS)
        return cli_fail(EXIT_MANIFEST, "image '%s' declares more than %d volumes", owner->image,
                        LIMIT_MOUNTS);
    json_object_foreach(volumes, path, value) {
        Orlop__Mount mount = ORLOP__MOUNT__INIT;
        mount.kind = ORLOP__MOUNT__KIND__VOLUME;
        mount.target = need(arena_strdup(b->arena, path));
        mount.of_service = owner->name;
        mount.read_only = read_only;
        if (*path == '/' && !has_target(owner, path)) add_mount(b->service, &mount, b->arena);
    }
    return 0;
}

static int follow(struct borrower *b, const char *service, bool read_only) {
    const char *item;
    int r = 0;
    for (size_t i = 0; !r && (item = compose_volumes_from(b->how->project, service, i)); i++) {
        const Orlop__Service *owner = up_find_service(b->app, item, strcspn(item, ":"));
        if (!owner || microvm_wanted(owner) || strv_has(&b->visited, owner->name)) continue;
        ensure(strv_add(&b->visited, owner->name) == 0);
        bool restricted = read_only || str_ends(item, ":ro");
        r = follow(b, owner->name,
                   restricted); /* what the owner borrows hides its image's volumes */
        if (!r) r = borrow_declared(b, owner, restricted);
    }
    return r;
}

int image_volumes_share(const struct app_images *how, Orlop__App *app, struct arena *a) {
    int r = 0;
    for (size_t i = 0; !r && i < app->n_services; i++) {
        Orlop__Service *s = app->services[i];
        struct borrower b = {.how = how, .app = app, .arena = a, .service = s};
        if (!microvm_wanted(s)) r = follow(&b, *s->pre_start_of ? s->pre_start_of : s->name, false);
        strv_fini(&b.visited);
    }
    return r;
}

void image_volumes_copy(const Orlop__Service *from, Orlop__Service *to, struct arena *a) {
    for (size_t i = 0; i < from->n_mounts; i++)
        if (*from->mounts[i]->of_service) add_mount(to, from->mounts[i], a);
}
