// SPDX-License-Identifier: Apache-2.0
#include "rollback_images.h"

#include <errno.h>

#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "revisions.h"
#include "up.h"

/* A tenant cannot look up the nodes' images by digest. */
static bool needs_check(const struct rollback_images *x, const Orlop__Service *def) {
    const Orlop__Service *now = x->now ? revisions_find_service(x->now, def->name) : NULL;
    return !*x->target->tenant && *def->image_digest &&
           !(now && str_eq(now->image_digest, def->image_digest)) &&
           (!x->services->n || up_is_service_in_args(x->services, def->name));
}

static bool was_checked(const struct rollback_images *x, const Orlop__Service *def) {
    for (Orlop__Service **earlier = x->target->services; *earlier != def; earlier++)
        if (str_eq((*earlier)->image_digest, def->image_digest) && needs_check(x, *earlier))
            return true;
    return false;
}

static bool ask_registry_or_refuse(struct rollback_images *x, const Orlop__Service *def) {
    if (x->request.ask || def->never_pull ||
        image_name_is_default(def->image, x->target->name, def->name)) {
        (void) err_say(&x->error, -ENOENT,
                       "no available node or registry has the earlier image of %s (%.19s), so "
                       "nothing was changed. Build and deploy that version again",
                       def->name, def->image_digest);
        return false;
    }
    auto_free char *name =
        need(mem_printf("%.*s@%s", (int) strcspn(def->image, "@"), def->image, def->image_digest));
    x->request.name = need(arena_strdup(x->arena, name));
    x->request.ask = ORLOP__IMAGE_REF__ASK__MISSING;
    return true;
}

bool rollback_images_next(struct rollback_images *x) {
    const bool not_found = x->error.code == -ENOENT;
    x->error = (struct err){0};
    if (not_found) return ask_registry_or_refuse(x, x->target->services[x->next - 1]);
    while (x->next < x->target->n_services) {
        const Orlop__Service *def = x->target->services[x->next++];
        if (!needs_check(x, def) || was_checked(x, def)) continue;
        orlop__image_ref__init(&x->request);
        x->request.name = def->image_digest;
        return true;
    }
    return false;
}
