// SPDX-License-Identifier: Apache-2.0
#include "commit_release.h"

#include <stdio.h>

#include "proto/base/str.h"
#include "proto/model/revision.h"
#include "scheduler/api/status.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/release.h"

/* --- manual changes -------------------------------------------------------------------------- */

static bool was_rolled_back_after(const struct app *a, const struct spec *written) {
    const struct spec *p;
    for (size_t i = 0; (p = app_history_at(a, i)) && p->revision > written->revision; i++)
        if (p->cause == SPEC_ROLLBACK) return true;
    return false;
}

/* A later deployment that was rejected has left the accepted release in place. */
static const struct spec *definition_in_force(const struct app *a) {
    return app_history_is_rejected(a) && a->release.accepted ? a->release.accepted
                                                             : app_history_at(a, 0);
}

/* Returns how a user has changed the replicas of DEF, as the commit defines it, or NULL. */
static const char *change_of_replicas(const struct app *a, const Orlop__Service *def) {
    const struct service *svc = map_get(&a->services, def->name);
    const struct spec_service *now = spec_find(definition_in_force(a), def->name);
    if (svc && svc->n_resting) return "stopped";
    return now && !def->autoscale && now->def->replicas != def->replicas ? "scaled" : NULL;
}

static bool describe_manual_change(const struct app *a, const struct spec *written,
                                   char detail[static ERR_TEXT_MAX]) {
    const struct spec *now = definition_in_force(a);
    if (now != written && revisions_differ(written->app, now->app, NULL, 0)) {
        snprintf(detail, ERR_TEXT_MAX, "the app was %s after this commit; see `orlop app history`",
                 was_rolled_back_after(a, written) ? "rolled back" : "changed");
        return true;
    }

    for (size_t i = 0; i < written->app->n_services; i++) {
        const Orlop__Service *def = written->app->services[i];
        const char *change = change_of_replicas(a, def);
        if (!change) continue;
        snprintf(detail, ERR_TEXT_MAX, "service %s was %s by hand", def->name, change);
        return true;
    }
    return false;
}

/* --- readiness ------------------------------------------------------------------------------- */

struct readiness {
    const struct app *app;
    enum commit_release result;
    char *detail;
};

static enum commit_release judge_service(const struct service *svc, const Orlop__ServiceStatus *s) {
    const struct spec_service *def = spec_find(svc->app->spec, svc->name);
    const bool is_job = def && def->def->schedule; /* its runs are not part of a rollout */
    if (is_job || s->settled || s->rejected) return COMMIT_SERVES;

    const bool is_established = svc->has_worked && !release_is_trying(svc) && !s->outdated;
    const bool lacks_replicas = s->ready + s->ended < s->replicas;
    if (is_established && lacks_replicas) return COMMIT_DEGRADED;
    return s->failed ? COMMIT_FAILED : COMMIT_ROLLING_OUT;
}

/* The first failed service decides, or else the first that is not ready. */
static void judge_services(void *ctx, const Orlop__AppStatusAnswer *status) {
    struct readiness *r = ctx;
    r->result = COMMIT_SERVES;
    for (size_t i = 0; i < status->n_services && r->result != COMMIT_FAILED; i++) {
        const Orlop__ServiceStatus *s = status->services[i];
        const struct service *svc = map_get(&r->app->services, s->service);
        const enum commit_release own = svc ? judge_service(svc, s) : COMMIT_SERVES;
        if (own == COMMIT_SERVES || (r->result != COMMIT_SERVES && own != COMMIT_FAILED)) continue;
        r->result = own;
        snprintf(r->detail, ERR_TEXT_MAX, "service %s: %s", s->service,
                 *s->detail ? s->detail : "not ready yet");
    }

    /* The containers of a candidate may still be taken back, whatever their state. */
    if (!status->has_candidate) return;
    if (r->result == COMMIT_SERVES)
        snprintf(r->detail, ERR_TEXT_MAX, "the release is not accepted yet");
    r->result = COMMIT_ROLLING_OUT;
}

/* Steps: find the commit's revision; has its rollout failed; has a user changed the app since; do its services serve,
 * and with its own images? */
enum commit_release commit_release_of(struct sched *s, const char *app, const Orlop__SourceRun *run,
                                      char detail[static ERR_TEXT_MAX]) {
    const struct app *a = state_app(&s->state, app);
    const struct spec *written = a && !a->removing ? app_history_find(a, run->revision) : NULL;
    *detail = '\0';
    if (!written) {
        snprintf(detail, ERR_TEXT_MAX, "the app no longer has this commit's revision");
        return COMMIT_CHANGED;
    }

    if (app_history_has_failed(a, written) || *written->revert_reason) {
        snprintf(detail, ERR_TEXT_MAX, "the commit's update has failed; see `orlop -p %s why`",
                 app);
        return COMMIT_FAILED;
    }

    if (describe_manual_change(a, written, detail)) return COMMIT_CHANGED;

    struct readiness r = {.app = a, .detail = detail};
    if (app_status_read(s, app, judge_services, &r) < 0) {
        snprintf(detail, ERR_TEXT_MAX, "the app's status is unknown: out of memory");
        return COMMIT_ROLLING_OUT;
    }
    if (r.result != COMMIT_SERVES || !run->has_stale_image) return r.result;

    snprintf(detail, ERR_TEXT_MAX,
             "it runs an image of another commit, until CI has pushed this commit's");
    return COMMIT_OLD_IMAGE;
}
