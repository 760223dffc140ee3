// SPDX-License-Identifier: Apache-2.0
/* Groups the tasks by app and by service. A group exists while it has tasks. */
#include <errno.h>
#include <string.h>

#include "agent/reconcile/internal.h"
#include "proto/base/mem.h"

static void free_app_if_empty(struct rec *r, struct rec_app *app) {
    if (app->tasks.n) return;
    (void) map_del(&r->apps, app->name);
    map_fini(&app->services);
    mem_free(app->tasks.v);
    mem_free(app);
}

static struct rec_app *find_or_add_app(struct rec *r, const char *name) {
    struct rec_app *app = map_get(&r->apps, name);
    if (app) return app;

    app = mem_zalloc(sizeof *app + strlen(name) + 1);
    if (!app || map_set(&r->apps, name, app) < 0) {
        mem_free(app);
        return NULL;
    }
    memcpy(app->name, name, strlen(name));
    return app;
}

static struct rec_service *find_or_add_service(struct rec_app *app, const char *name) {
    struct rec_service *service = map_get(&app->services, name);
    if (service) return service;

    service = mem_zalloc(sizeof *service + strlen(name) + 1);
    if (!service || map_set(&app->services, name, service) < 0) {
        mem_free(service);
        return NULL;
    }
    memcpy(service->name, name, strlen(name));
    list_init(&service->waiters);
    list_init(&service->stop_waiters);
    return service;
}

int rec__join_app(struct rec *r, struct task *t) {
    struct rec_app *app = find_or_add_app(r, t->st ? t->st->spec->app : "");
    if (!app) return -ENOMEM;

    if (vec_reserve(&app->tasks, 1) == 0)
        t->service = find_or_add_service(app, t->st ? t->st->spec->service : "");
    if (!t->service) {
        free_app_if_empty(r, app);
        return -ENOMEM;
    }
    t->service->n_tasks++;
    t->app = app;
    app->tasks.v[app->tasks.n++] = t;
    return 0;
}

void rec__leave_app(struct rec *r, struct task *t) {
    struct rec_app *app = steal_ptr(&t->app);
    struct rec_service *service = steal_ptr(&t->service);
    if (--service->n_tasks == 0) {
        rec__wake_queue(r, &service->waiters);
        mem_free(map_del(&app->services, service->name));
    }

    size_t at = 0;
    while (app->tasks.v[at] != t) at++;
    app->tasks.n--;
    for (; at < app->tasks.n; at++) app->tasks.v[at] = app->tasks.v[at + 1];
    free_app_if_empty(r, app);
}

void rec__free_apps(struct rec *r) {
    void *value, *service;
    for (size_t i = 0; map_next(&r->apps, &i, NULL, &value);) {
        struct rec_app *app = value;
        for (size_t k = 0; map_next(&app->services, &k, NULL, &service);) mem_free(service);
        map_fini(&app->services);
        mem_free(app->tasks.v);
        mem_free(app);
    }
    map_fini(&r->apps);
}
