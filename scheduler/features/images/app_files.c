// SPDX-License-Identifier: Apache-2.0
#include "app_files.h"

#include <errno.h>

#include "prune_lists.h"
#include "state/image_holders.h"

static int list_images(struct arena *a, const struct app *app, Orlop__AppFiles *m) {
    struct map digests = {0};
    int r = image_holders_visit_app(app, HOLDERS_ALL, image_holders_add_digest, &digests);
    if (!r) r = prune_lists_append_digests(a, &digests, &m->images, &m->n_images);
    map_fini(&digests);
    return r;
}

static int list_volumes(struct arena *a, const struct app *app, Orlop__AppFiles *m) {
    const Orlop__App *manifest = app->spec->app;
    m->volumes = arena_alloc(a, (manifest->n_volumes + 1) * sizeof *m->volumes);
    if (!m->volumes) return -ENOMEM;
    for (size_t i = 0; i < manifest->n_volumes; i++)
        m->volumes[m->n_volumes++] = manifest->volumes[i]->name;
    return 0;
}

static int list_tasks(struct arena *a, const struct app *app, Orlop__AppFiles *m) {
    m->tasks = arena_alloc(a, (app->n_tasks + 1) * sizeof *m->tasks);
    if (!m->tasks) return -ENOMEM;

    map_each (const struct service, svc, &app->services) {
        list_each_entry (struct task, t, &svc->tasks, service_link) {
            ensure(m->n_tasks < app->n_tasks);
            m->tasks[m->n_tasks++] = t->id;
        }
    }
    return 0;
}

int app_files_add(struct arena *a, const struct state *s, Orlop__ImageUsageRequest *q) {
    q->n_apps = 0;
    if (!q->state) return 0;

    Orlop__AppFiles *all = arena_alloc(a, (map_len(&s->apps) + 1) * sizeof *all);
    q->apps = arena_alloc(a, (map_len(&s->apps) + 1) * sizeof(void *));
    int r = all && q->apps ? 0 : -ENOMEM;
    map_each_while (!r, const struct app, app, &s->apps) {
        Orlop__AppFiles *m = q->apps[q->n_apps] = &all[q->n_apps];
        q->n_apps++;
        orlop__app_files__init(m);
        m->app = app->name;
        r = list_images(a, app, m);
        if (!r) r = list_volumes(a, app, m);
        if (!r) r = list_tasks(a, app, m);
    }
    return r;
}
