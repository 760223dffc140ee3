// SPDX-License-Identifier: Apache-2.0
#include "apply_request.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "deploy.h"
#include "orphans.h"
#include "proto/base/mem.h"

enum { ORIGINS_BYTES = 64 << 20 };

static void add_all(struct strv *to, const struct strv *from) {
    for (size_t i = 0; from && i < from->n; i++) ensure(strv_add(to, from->v[i]) == 0);
}

/* An unchanged definition would not restart a service that has failed permanently. */
static void add_failed_services(struct strv *to, const Orlop__AppStatusAnswer *before,
                                const struct strv *selected) {
    for (size_t i = 0; before && i < before->n_services; i++) {
        const Orlop__ServiceStatus *s = before->services[i];
        if ((s->failed || deploy_update_failed(s)) && strv_has(selected, s->service) &&
            !strv_has(to, s->service))
            ensure(strv_add(to, s->service) == 0);
    }
}

static bool names_count(const struct strv *scale, const char *service) {
    for (size_t i = 0; scale && i < scale->n; i++)
        if (str_starts(scale->v[i], service) && scale->v[i][strlen(service)] == '=') return true;
    return false;
}

int apply_request_init(struct apply_request *r, const struct apply_options *o) {
    auto_strv struct strv active = {0}, in_file = {0};
    *r = (struct apply_request){.message = ORLOP__APP_APPLY_REQUEST__INIT};
    for (size_t i = 0; i < o->app->n_services; i++)
        ensure(strv_add(&active, o->app->services[i]->name) == 0);
    add_all(&in_file, &active);
    add_all(&in_file, o->keep);
    add_all(&r->only, o->only);
    add_all(&r->recreate, o->recreate);
    if (!o->skip_failed)
        add_failed_services(&r->recreate, o->before, r->only.n ? &r->only : &active);
    if (!o->remove_orphans) orphans_find(o->before, &in_file, &r->orphans);
    if (r->orphans.n && !r->only.n) add_all(&r->only, &active);
    ensure(compose_ranked(o->project, &r->ranked) == 0);

    Orlop__AppApplyRequest *q = &r->message;
    q->app = o->app;
    q->start = true;
    q->remove_orphans = o->remove_orphans;
    q->only_failed = !o->recreate;
    q->only = r->only.v, q->n_only = r->only.n;
    q->keep = o->keep->v, q->n_keep = o->keep->n;
    q->ranked = r->ranked.v, q->n_ranked = r->ranked.n;
    q->force_recreate = r->recreate.v, q->n_force_recreate = r->recreate.n;

    arena_init(&r->arena, ORIGINS_BYTES);
    if (compose_origins(o->project, &r->arena, q) < 0) return -E2BIG;
    for (size_t i = 0; i < q->n_origins; i++)
        if (o->resets_counts || names_count(o->scale, q->origins[i]->service))
            q->origins[i]->keep_replicas = false;
    return 0;
}

void apply_request_fini(struct apply_request *r) {
    strv_fini(&r->orphans);
    strv_fini(&r->only);
    strv_fini(&r->ranked);
    strv_fini(&r->recreate);
    arena_fini(&r->arena);
}

const char *apply_request_error_to_compose_key(const char *text, char path[static APPLY_PATH_MAX]) {
    static const char prefix[] = "service ";
    *path = 0;
    if (!str_starts(text, prefix)) return path;
    const char *name = text + strlen(prefix);
    snprintf(path, APPLY_PATH_MAX, "services.%.*s", (int) strcspn(name, ": "), name);
    return path;
}
