// SPDX-License-Identifier: Apache-2.0
#include "manifest_rewrite.h"

#include <errno.h>

#include "consent.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/core/feature.h"
#include "scheduler/state/admission/origins.h"

static int rewrite_app(const struct state *s, const struct scope *q, Orlop__App *app,
                       const struct strv *only, struct arena *a, struct strv *warnings,
                       struct err *why) {
    if (!app) return 0; /* the handler reports it */

    /* A deploy token may omit its app's name. A request for another app is refused next, and must reveal nothing here. */
    if (*q->deploy_app && !*app->name) app->name = q->deploy_app;
    if (*q->deploy_app && !str_eq(app->name, q->deploy_app)) return 0;

    int r = 0;
    feature_each (f, rewrite_app) r = r ? r : f->rewrite_app(s, app, only, a, warnings, why);
    return r == -ENOMEM ? err_say(why, r, "out of memory") : r;
}

Orlop__AppApplyRequest *manifest_deployment_in(ProtobufCMessage *req) {
    if (req->descriptor == &orlop__dry_run_request__descriptor)
        return ((Orlop__DryRunRequest *) (void *) req)->apply;
    return req->descriptor == &orlop__app_apply_request__descriptor ? (void *) req : NULL;
}

int manifest_rewrite(const struct state *s, const struct scope *q, struct bus_stream *stream,
                     ProtobufCMessage *req, struct arena *a, struct err *why) {
    auto_strv struct strv warnings = {0};
    if (req->descriptor == &orlop__app_run_request__descriptor) {
        const Orlop__AppRunRequest *run = (const void *) req;
        const char *service = tenant_bare(run->service);
        return rewrite_app(s, q, run->app, &(struct strv){.v = &service, .n = 1}, a, &warnings,
                           why);
    }

    Orlop__AppApplyRequest *apply = manifest_deployment_in(req);
    if (!apply) return 0;

    const struct strv only = {.v = apply->only, .n = apply->n_only};
    int r = rewrite_app(s, q, apply->app, &only, a, &warnings, why);
    if (!r && origins_admit(s, apply) < 0) r = err_say(why, -ENOMEM, "out of memory");
    if (r < 0 || !warnings.n) return r;

    SCOPED_ARENA(arena, CONSEQUENCES_BUDGET_BYTES);
    struct consequences list = {.arena = &arena};
    for (size_t i = 0; i < warnings.n; i++)
        consequence_add(&list, CONSEQUENCE_NOTICE, apply->app->name, NULL, "%s", warnings.v[i]);
    return consent_send(stream, &list,
                        &apply->base == req ? &orlop__app_apply_answer__descriptor
                                            : &orlop__dry_run_answer__descriptor,
                        why);
}
