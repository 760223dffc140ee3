// SPDX-License-Identifier: Apache-2.0
/* Writes the revision that follows the decision on a release. Acceptance deploys its removals (staged.h).
 * A rejection usually only undoes the release's settings
 * (release_settings.h), and each service reverts its own containers. The whole accepted release is deployed after a
 * network change (network_change.h), or if the old settings do not fit the rejected definitions. */
#include <errno.h>
#include <stdio.h>

#include "apply_internal.h"
#include "proto/base/mem.h"
#include "scheduler/state/accepted.h"
#include "scheduler/state/app_history.h"
#include "scheduler/state/network_change.h"
#include "scheduler/state/release_settings.h"
#include "scheduler/state/staged.h"
#include "scheduler/state/update.h"

enum { RESPONSE_BYTES = 1024 };

/* 1: APP is a new revision of A. WITHIN_QUOTA: it needs no check, which the leader has not made either. */
static int deploy_manifest(const struct app *a, Orlop__App *app, bool within_quota,
                           struct err *why) {
    Orlop__AppApplyRequest request = ORLOP__APP_APPLY_REQUEST__INIT;
    struct state *s = a->state;
    const uint64_t before = a->spec->revision;
    const bool admitted = s->admitted;
    struct buf response;
    request.app = app;
    request.tenant = app->tenant;
    request.remove_orphans = request.skip_canary = true;
    buf_init(&response, RESPONSE_BYTES);
    s->admitted = within_quota;
    int r = apply__app_apply(s, &request, &response, why);
    s->admitted = admitted;
    buf_fini(&response);
    return r < 0 ? r : a->spec->revision != before;
}

int apply__accept_release(struct service *svc, struct err *why) {
    struct app *a = svc->app;
    if (!staged_is_due(a))
        return err_say(why, -ECANCELED, "the release of %s is not complete", a->name);
    struct spec *requested = steal_ptr(&a->spec->requested);
    struct err refusal = {0};
    int r = deploy_manifest(a, requested->app, true, &refusal);
    spec_unref(requested);
    if (r == -ENOMEM) return r;
    if (r > 0)
        a->spec->cause = SPEC_ACCEPT;
    else
        a->spec->staged = false;
    if (r >= 0) return 0;
    char text[SPEC_REASON_MAX];
    snprintf(text, sizeof text, "done, but the removals of its release failed: %.200s",
             refusal.text);
    state__emit(a->state, CHANGE_UPDATE, a, svc, NULL, text);
    return 0;
}

static int revert_whole(struct service *svc, bool with_networks, const char *reason) {
    struct app *a = svc->app;
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    Orlop__App app;
    int r = accepted_manifest(a, with_networks ? svc->update.good : NULL, &arena, &app);
    if (!r) r = deploy_manifest(a, &app, false, &(struct err){0});
    if (r <= 0) return r == -ENOMEM ? r : 0;
    app_history_record_revert(svc, SPEC_REVERT, reason);
    char text[SPEC_REASON_MAX + 40];
    snprintf(text, sizeof text, "rolled back with its %s: %s",
             with_networks ? "network" : "release", a->spec->revert_reason);
    state__emit(a->state, CHANGE_UPDATE, a, svc, NULL, text);
    return 1;
}

static int revert_settings(struct service *svc, struct err *why) {
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    struct draft d;
    Orlop__App app;
    draft_init(&d, svc->app->spec->app, &arena);
    const bool changed = release_settings_undo(&d, svc->app, svc);
    int r = draft_finish(&d, &app);
    if (!r && changed) r = deploy_manifest(svc->app, &app, false, why);
    if (r > 0) app_history_record_revert(svc, SPEC_REVERT_SETTINGS, "");
    return r;
}

int apply__revert_release(struct service *svc, char *reason, size_t size) {
    struct err why = {0};
    if (!update_has_failed(svc)) staged_discard(svc->app->spec);
    int r = network_change_reverts(svc) ? revert_whole(svc, true, reason) : 0;
    if (r || !release_settings_changed(svc)) return r;
    r = revert_settings(svc, &why);
    if (r == -ENOMEM) return r;
    if (r >= 0) return svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_DONE;
    if (!*reason) return 0; /* the containers are back, and the first attempt has been reported */
    r = revert_whole(svc, false, reason);
    const size_t len = strnlen(reason, size / 2);
    snprintf(reason + len, size - len, "; its other changes cannot be reverted: %.150s", why.text);
    return r;
}
