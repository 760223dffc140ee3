// SPDX-License-Identifier: Apache-2.0
#include "no_recreate.h"

#include <string.h>

#include "deploy.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/unhashed.h"
#include "up.h"

/* Copies the member of OLD->LIST whose KEY is NAME to APP->LIST, where it replaces one of that name. */
#define KEEP(app, old, list, key, name, arena)                                                     \
    do {                                                                                           \
        size_t from = 0, to = 0;                                                                   \
        while (from < (old)->n_##list && !str_eq((old)->list[from]->key, name)) from++;            \
        if (from == (old)->n_##list) break;                                                        \
        while (to < (app)->n_##list && !str_eq((app)->list[to]->key, name)) to++;                  \
        if (to == (app)->n_##list)                                                                 \
            (app)->list = grow_pointer_array((app)->list, &(app)->n_##list, arena);                \
        (app)->list[to] = (old)->list[from];                                                       \
    } while (0)

/* Returns a copy of the *N pointers in LIST, with room for one more, and increments *N. */
static void *grow_pointer_array(const void *list, size_t *n, struct arena *a) {
    void *longer = need(arena_alloc(a, (*n + 1) * sizeof(void *)));
    if (*n) memcpy(longer, list, *n * sizeof(void *));
    ++*n;
    return longer;
}

static void keep_old_secrets_and_configs(Orlop__App *app, const Orlop__App *old,
                                         const Orlop__Service *s, struct arena *a) {
    for (size_t i = 0; i < s->n_secrets; i++)
        KEEP(app, old, secrets, name, s->secrets[i]->source, a);
    for (size_t i = 0; i < s->n_configs; i++)
        KEEP(app, old, configs, name, s->configs[i]->source, a);
}

static void keep_old_networks_and_volumes(Orlop__App *app, const Orlop__App *old,
                                          const Orlop__Service *s, struct arena *a) {
    for (size_t i = 0; i < s->n_networks; i++)
        KEEP(app, old, networks, key, s->networks[i]->network, a);
    for (size_t i = 0; i < s->n_mounts; i++)
        if (s->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME)
            KEEP(app, old, volumes, key, s->mounts[i]->source, a);
}

/* Settings that need no new container still come from the file. */
static void keep_old_service_definition(Orlop__App *app, size_t index, const Orlop__App *old,
                                        struct arena *a) {
    const Orlop__Service *s = app->services[index];
    Orlop__Service *was = up_find_service(old, s->name, strlen(s->name));
    if (!was) return;
    unhashed_copy(UNHASHED_COUNT | UNHASHED_SCHEDULE | UNHASHED_ROUTING | UNHASHED_SNAPSHOTS |
                      UNHASHED_PULL_POLICY,
                  s, was);
    app->services[index] = was;
    keep_old_secrets_and_configs(app, old, was, a);
    keep_old_networks_and_volumes(app, old, was, a);
}

/* Sends Q. Returns an exit code. */
static int fetch_app_spec(struct client *c, const Orlop__AppSpecRequest *q, struct arena *a,
                          const Orlop__AppSpecAnswer **ret) {
    Orlop__AppSpecAnswer *response;
    int r = client_call(c, ORLOP__METHOD__APP_SPEC, q, a, &response);
    if (!r) *ret = response;
    return r;
}

/* The revision that served before the update of SERVICE failed, or 0. */
static uint64_t last_good_revision(const Orlop__AppStatusAnswer *status, const char *service) {
    for (size_t i = 0; i < status->n_services; i++) {
        const Orlop__ServiceStatus *s = status->services[i];
        if (str_eq(s->service, service))
            return deploy_update_failed(s) || s->blocked ? s->good_revision : 0;
    }
    return 0;
}

int no_recreate_keep_deployed(struct client *c, const Orlop__AppStatusAnswer *status,
                              Orlop__App *app, struct arena *a) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    const Orlop__AppSpecAnswer *deployed, *good = NULL;
    if (!status || !status->exists || status->removing) return 0;
    q.app = app->name;
    q.as_accepted = true;
    int r = fetch_app_spec(c, &q, a, &deployed);
    if (r) return r;
    for (size_t i = 0; i < app->n_services; i++)
        keep_old_service_definition(app, i, deployed->app, a);
    /* A service whose update has failed or is blocked keeps its last good definition. */
    q.as_accepted = false;
    for (size_t i = 0; !r && i < app->n_services; i++) {
        q.revision = last_good_revision(status, app->services[i]->name);
        if (!q.revision || q.revision >= deployed->revision) continue;
        if (!good || good->revision != q.revision) r = fetch_app_spec(c, &q, a, &good);
        if (!r) keep_old_service_definition(app, i, good->app, a);
    }
    return r;
}
