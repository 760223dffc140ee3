// SPDX-License-Identifier: Apache-2.0
#include "manifest_rewrite.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/core/feature.h"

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

/* A client decodes all messages of a stream as one response, so these precede the warnings of the write. */
static int send_warnings(struct bus_stream *stream, const struct strv *warnings, struct err *why) {
    Orlop__AppApplyAnswer m = ORLOP__APP_APPLY_ANSWER__INIT;
    size_t len;
    m.warnings = warnings->v;
    m.n_warnings = warnings->n;
    auto_free uint8_t *encoded = pb_pack(&m.base, &len);
    const int r = encoded ? bus_send(stream, encoded, len) : -ENOMEM;
    return r < 0 ? err_set(why, r, "cannot send the response") : 0;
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

    const bool deploys = req->descriptor == &orlop__app_apply_request__descriptor;
    const Orlop__AppApplyRequest *apply = deploys ? (const void *) req : NULL;
    if (req->descriptor == &orlop__dry_run_request__descriptor)
        apply = ((const Orlop__DryRunRequest *) (const void *) req)->apply;
    if (!apply) return 0;

    const struct strv only = {.v = apply->only, .n = apply->n_only};
    const int r = rewrite_app(s, q, apply->app, &only, a, &warnings, why);
    return !r && deploys && warnings.n ? send_warnings(stream, &warnings, why) : r;
}
