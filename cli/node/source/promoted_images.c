// SPDX-License-Identifier: Apache-2.0
#include "promoted_images.h"

#include <stdio.h>

#include "cli/compose/pre_start.h"
#include "cli/core/cli.h"
#include "proto/model/revision.h"

/* The default name of a built image contains the app's, so such an image is found by its service. Any other must have the same
 * name: production's `postgres:17` must not become staging's `postgres:16`. */
static const Orlop__PromotedImage *find_image(const Orlop__Promotion *promotion,
                                              const char *service, const char *name,
                                              bool is_built) {
    const Orlop__PromotedImage *of_other_service = NULL;
    for (size_t i = 0; i < promotion->n_images; i++) {
        const Orlop__PromotedImage *m = promotion->images[i];
        const bool has_name = str_eq(m->name, name);
        if (str_eq(m->service, service) && (is_built || has_name)) return m;
        if (has_name && !of_other_service) of_other_service = m;
    }
    return of_other_service;
}

static void pin_mounted_images(const Orlop__Promotion *promotion, const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_mounts; i++) {
        Orlop__Mount *mount = s->mounts[i];
        if (mount->kind != ORLOP__MOUNT__KIND__IMAGE) continue;
        const Orlop__PromotedImage *m = find_image(promotion, "", mount->source, false);
        if (m) mount->image_digest = m->digest;
    }
}

int promoted_images_pin(const Orlop__Promotion *promotion, const struct compose_project *p,
                        Orlop__App *app) {
    int r = 0;
    for (size_t i = 0; i < app->n_services; i++) {
        Orlop__Service *s = app->services[i];
        const bool is_built = pre_start_pull_policy(p, app, s).built;
        const Orlop__PromotedImage *m = find_image(promotion, s->name, s->image, is_built);
        pin_mounted_images(promotion, s);
        if (m) {
            s->image = m->name;
            s->image_digest = m->digest;
        } else if (is_built) {
            r = cli_fail(EXIT_MANIFEST,
                         "service %s has `build`, but %s has no image for it, and a promotion "
                         "builds nothing",
                         s->name, promotion->from_app);
        } else {
            fprintf(stderr,
                    "orlop: warning: service %s: %s does not run %s, so it is not promoted\n",
                    s->name, promotion->from_app, s->image);
        }
    }
    return r;
}

void promoted_images_print_changes(const Orlop__App *before, const Orlop__App *app) {
    enum { SHOWN = sizeof "sha256:" - 1 + 12 };
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *s = app->services[i];
        const Orlop__Service *old = before ? revisions_find_service(before, s->name) : NULL;
        if (old && str_eq(old->image_digest, s->image_digest)) continue;
        fprintf(stderr, "Image of %s: %.*s -> %.*s (%s)\n", s->name, SHOWN,
                old ? old->image_digest : "none", SHOWN, s->image_digest, s->image);
    }
}
