// SPDX-License-Identifier: Apache-2.0
#include "guard.h"

#include <errno.h>

#include "scheduler/state/policy.h"

static int reject_if_sandbox_app(const struct state *s, const char *key, struct err *why) {
    const struct app *a = state_app(s, key);
    if (!a || !sandbox_is_app(a->spec->app)) return 0;
    return err_say(why, -EPERM, "app %s runs sandbox %s; manage it with `orlop sandbox`",
                   a->spec->app->name, a->spec->app->services[0]->sandbox);
}

static int reject_sandbox_manifest(const struct state *s, const Orlop__App *app, struct err *why) {
    char key[TENANT_FULL_MAX];
    for (size_t i = 0; app && i < app->n_services; i++)
        if (*app->services[i]->sandbox)
            return err_say(why, -EPERM, "only `orlop sandbox` can start a sandbox");
    return app ? reject_if_sandbox_app(s, state_app_key(s, app, key), why) : 0;
}

static int reject_sandbox_swap(const struct state *s, const Orlop__SwapBeginRequest *r,
                               struct err *why) {
    int e = r->swap ? reject_if_sandbox_app(s, r->swap->app, why) : 0;
    return e < 0 ? e : reject_sandbox_manifest(s, r->manifest, why);
}

static int reject_if_sandbox_snapshot(const struct state *s, const Orlop__SnapRemoveRequest *r,
                                      struct err *why) {
    const Orlop__Snap *m = sandbox_find_snapshot(s, r->tenant, r->name);
    if (!m || !sandbox_snapshot_is_owned(s, m)) return 0;
    return err_say(why, -EPERM,
                   "snapshot %s belongs to a paused sandbox or a template; remove that with `orlop "
                   "sandbox rm` or `orlop sandbox template rm`",
                   m->name);
}

int sandbox_guard_generic_request(const struct state *s, Orlop__Entry__WhatCase what,
                                  const void *request, struct err *why) {
    if (what == ORLOP__ENTRY__WHAT_APP_APPLY)
        return reject_sandbox_manifest(s, ((const Orlop__AppApplyRequest *) request)->app, why);
    if (what == ORLOP__ENTRY__WHAT_APP_RUN)
        return reject_sandbox_manifest(s, ((const Orlop__AppRunRequest *) request)->app, why);
    if (what == ORLOP__ENTRY__WHAT_APP_REMOVE)
        return reject_if_sandbox_app(s, ((const Orlop__AppRemoveRequest *) request)->app, why);
    if (what == ORLOP__ENTRY__WHAT_APP_SCALE)
        return reject_if_sandbox_app(s, ((const Orlop__AppScaleRequest *) request)->app, why);
    if (what == ORLOP__ENTRY__WHAT_APP_RESTART)
        return reject_if_sandbox_app(s, ((const Orlop__AppRestartRequest *) request)->app, why);
    if (what == ORLOP__ENTRY__WHAT_APP_LIFE)
        return reject_if_sandbox_app(s, ((const Orlop__AppLifeRequest *) request)->app, why);
    if (what == ORLOP__ENTRY__WHAT_SWAP_BEGIN) return reject_sandbox_swap(s, request, why);
    return what == ORLOP__ENTRY__WHAT_SNAP_REMOVE ? reject_if_sandbox_snapshot(s, request, why) : 0;
}
