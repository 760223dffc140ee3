// SPDX-License-Identifier: Apache-2.0
#include "guard.h"

#include <errno.h>

#include "scheduler/state/policy.h"

static int check_app_key(const struct state *s, const char *key, struct err *why) {
    const struct app *a = state_app(s, key);
    if (!a || !sandbox_is_app(a->spec->app)) return 0;
    return err_say(why, -EPERM, "app %s runs sandbox %s; manage it with `orlop sandbox`",
                   a->spec->app->name, a->spec->app->services[0]->sandbox);
}

static int check_manifest(const struct state *s, const Orlop__App *app, struct err *why) {
    char key[TENANT_FULL_MAX];
    for (size_t i = 0; app && i < app->n_services; i++)
        if (*app->services[i]->sandbox)
            return err_say(why, -EPERM, "only `orlop sandbox` can start a sandbox");
    return app ? check_app_key(s, state_app_key(s, app, key), why) : 0;
}

static int check_swap(const struct state *s, const Orlop__SwapBeginRequest *r, struct err *why) {
    int e = r->swap ? check_app_key(s, r->swap->app, why) : 0;
    return e < 0 ? e : check_manifest(s, r->manifest, why);
}

static int check_snapshot(const struct state *s, const Orlop__SnapRemoveRequest *r,
                          struct err *why) {
    const Orlop__Snap *m = sandbox_snapshot(s, r->tenant, r->name);
    if (!m || !sandbox_snapshot_is_owned(s, m)) return 0;
    return err_say(why, -EPERM,
                   "snapshot %s belongs to a paused sandbox or a template; remove that with `orlop "
                   "sandbox rm` or `orlop sandbox template rm`",
                   m->name);
}

int sandbox_guard(const struct state *s, Orlop__Entry__WhatCase what, const void *request,
                  struct err *why) {
    if (what == ORLOP__ENTRY__WHAT_APP_APPLY)
        return check_manifest(s, ((const Orlop__AppApplyRequest *) request)->app, why);
    if (what == ORLOP__ENTRY__WHAT_APP_RUN)
        return check_manifest(s, ((const Orlop__AppRunRequest *) request)->app, why);
    if (what == ORLOP__ENTRY__WHAT_APP_REMOVE)
        return check_app_key(s, ((const Orlop__AppRemoveRequest *) request)->app, why);
    if (what == ORLOP__ENTRY__WHAT_APP_SCALE)
        return check_app_key(s, ((const Orlop__AppScaleRequest *) request)->app, why);
    if (what == ORLOP__ENTRY__WHAT_APP_RESTART)
        return check_app_key(s, ((const Orlop__AppRestartRequest *) request)->app, why);
    if (what == ORLOP__ENTRY__WHAT_APP_LIFE)
        return check_app_key(s, ((const Orlop__AppLifeRequest *) request)->app, why);
    if (what == ORLOP__ENTRY__WHAT_SWAP_BEGIN) return check_swap(s, request, why);
    return what == ORLOP__ENTRY__WHAT_SNAP_REMOVE ? check_snapshot(s, request, why) : 0;
}
