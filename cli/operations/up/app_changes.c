// SPDX-License-Identifier: Apache-2.0
#include "app_changes.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/revision.h"

void app_changes_list_affected_services(const Orlop__App *before, const Orlop__App *after,
                                        const struct strv *except, struct strv *ret) {
    for (size_t i = 0; before && after && i < after->n_services; i++) {
        const Orlop__Service *def = after->services[i];
        if (!strv_has(except, def->name) &&
            revisions_mounted_values_changed(before, after, &(struct strv){0}, def))
            ensure(strv_add(ret, def->name) == 0);
    }
}

int app_changes_fetch_revision(struct client *c, const char *app, uint64_t revision,
                               struct arena *a, const Orlop__App **ret) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    const Orlop__AppSpecAnswer *response;
    q.app = app;
    q.revision = revision;
    const int r = client_lookup(c, ORLOP__METHOD__APP_SPEC, &q, a, &response);
    *ret = response ? response->app : NULL;
    return r;
}

static const Orlop__App *fetch_app_spec(struct client *c, const Orlop__AppSpecRequest *q,
                                        struct arena *a) {
    Orlop__AppSpecAnswer *response;
    int r = client_try(c, ORLOP__METHOD__APP_SPEC, q, a, &response, NULL);
    return r < 0 ? NULL : response->app;
}

const Orlop__App *app_changes_try_revision(struct client *c, const char *app, uint64_t revision,
                                           struct arena *a) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    q.app = app;
    q.revision = revision;
    return fetch_app_spec(c, &q, a);
}

const Orlop__App *app_changes_try_accepted(struct client *c, const char *app, struct arena *a) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    q.app = app;
    q.as_accepted = true;
    return fetch_app_spec(c, &q, a);
}

int app_changes_list_pending_services(struct client *c, const char *app,
                                      const struct strv *selected, struct strv *ret) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    const Orlop__AppStatusAnswer *status;
    const Orlop__App *newest = NULL, *base = NULL;
    uint64_t base_revision = 0;
    if (!selected->n) return 0;
    q.app = app;
    int r = client_call(c, ORLOP__METHOD__APP_STATUS, &q, &a, &status);
    for (size_t i = 0; !r && i < status->n_services; i++) {
        const Orlop__ServiceStatus *s = status->services[i];
        if (!s->update_base || strv_has(selected, s->service) || strv_has(ret, s->service))
            continue;
        if (!newest) r = app_changes_fetch_revision(c, app, status->revision, &a, &newest);
        if (!r && s->update_base != base_revision)
            r = app_changes_fetch_revision(c, app, s->update_base, &a, &base);
        base_revision = s->update_base;
        const Orlop__Service *def = newest ? revisions_find_service(newest, s->service) : NULL;
        if (base && def && revisions_mounted_values_changed(base, newest, selected, def))
            ensure(strv_add(ret, s->service) == 0);
    }
    return r;
}
