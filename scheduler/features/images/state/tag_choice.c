// SPDX-License-Identifier: Apache-2.0
#include "tag_choice.h"

#include "images.h"
#include "proto/base/str.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/spec.h"

struct deployed_image {
    const char *digest; /* NULL: the app does not use the tag */
    int64_t since_ms;
};

/* The time of the oldest retained revision of A that has DIGEST. */
static int64_t first_deployed_ms(const struct app *a, const char *digest) {
    int64_t since_ms = a->spec->created_ms;
    const struct spec *p;
    for (size_t i = 0; (p = app_history_at(a, i)); i++)
        if (images_app_uses(p->app, digest)) since_ms = p->created_ms;
    return since_ms;
}

static void keep_newer_image(const struct app *a, const char *digest,
                             struct deployed_image *newest) {
    if (!*digest || (newest->digest && str_eq(newest->digest, digest))) return;
    const int64_t since_ms = first_deployed_ms(a, digest);
    if (!newest->digest || since_ms > newest->since_ms)
        *newest = (struct deployed_image){digest, since_ms};
}

/* After `up --pull always SERVICE`, services can have different images under one tag. None of them may go back. */
static struct deployed_image find_newest_deployed_image(const struct app *a, const char *full) {
    struct deployed_image newest = {0};
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const Orlop__Service *def = a->spec->app->services[i];
        if (images_name_expands_to(def->image, full))
            keep_newer_image(a, def->image_digest, &newest);
        for (size_t k = 0; k < def->n_mounts; k++) {
            const Orlop__Mount *m = def->mounts[k];
            if (m->kind == ORLOP__MOUNT__KIND__IMAGE && images_name_expands_to(m->source, full))
                keep_newer_image(a, m->image_digest, &newest);
        }
    }
    return newest;
}

struct tag_choice tag_choice_of(const struct app *a, const char *full, const Orlop__TagMove *move) {
    const struct tag_choice follow_tag = {0};
    const bool moved_for_another_app = move && *move->app && !str_eq(move->app, a->spec->app->name);
    if (!moved_for_another_app) return follow_tag;

    const struct deployed_image deployed = find_newest_deployed_image(a, full);
    if (!deployed.digest) return follow_tag;

    const bool has_update = *move->explicit_digest && move->explicit_unix_ms > deployed.since_ms;
    return (struct tag_choice){deployed.digest, has_update ? move->explicit_digest : NULL};
}

bool tag_choice_is_outdated(const struct app *a, const char *full, const char *digest,
                            const Orlop__TagMove *move) {
    const bool time_is_known = move && str_eq(move->explicit_digest, digest);
    const struct deployed_image deployed = find_newest_deployed_image(a, full);
    return time_is_known && deployed.digest && !str_eq(deployed.digest, digest) &&
           move->explicit_unix_ms < deployed.since_ms;
}
