// SPDX-License-Identifier: Apache-2.0
#include "source_data.h"

#include "app_changes.h"
#include "cli/output/render.h"
#include "proto/model/revision.h"

static bool is_writable_bind(const Orlop__Mount *m) {
    return m->kind == ORLOP__MOUNT__KIND__BIND && !m->read_only;
}

static bool has_writable_bind(const Orlop__App *app) {
    for (size_t i = 0; i < app->n_services; i++)
        for (size_t k = 0; k < app->services[i]->n_mounts; k++)
            if (is_writable_bind(app->services[i]->mounts[k])) return true;
    return false;
}

static const Orlop__Mount *find_checkout_volume(const Orlop__Service *s, const char *target) {
    for (size_t i = 0; s && i < s->n_mounts; i++)
        if (s->mounts[i]->of_checkout && str_eq(s->mounts[i]->target, target)) return s->mounts[i];
    return NULL;
}

static int check_service(const Orlop__Service *s, const Orlop__App *deployed) {
    const Orlop__Service *before = revisions_find_service(deployed, s->name);
    int r = 0;
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Mount *m = find_checkout_volume(before, s->mounts[i]->target);
        if (!m || !is_writable_bind(s->mounts[i])) continue;
        r = cli_fail(EXIT_MANIFEST,
                     "service %s would start without its data at %s, which its Git source keeps in "
                     "a volume. Deploy through the source, remove the app first with `orlop "
                     "down`, or replace the bind mount with:",
                     s->name, m->target);
        render_message("    {type: volume, source: %s, target: %s, volume: {subpath: %s}}",
                       m->source, m->target, m->subpath);
    }
    return r;
}

int source_data_check_kept(struct client *c, const Orlop__App *app, const struct strv *only) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__App *deployed = NULL;
    int r = has_writable_bind(app) ? app_changes_fetch_revision(c, app->name, 0, &a, &deployed) : 0;
    for (size_t i = 0; deployed && i < app->n_services; i++) {
        const Orlop__Service *s = app->services[i];
        if ((!only->n || strv_has(only, s->name)) && check_service(s, deployed)) r = EXIT_MANIFEST;
    }
    return r;
}
