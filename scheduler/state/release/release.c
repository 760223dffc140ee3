// SPDX-License-Identifier: Apache-2.0
#include "release.h"

#include <errno.h>

#include "app_history.h"
#include "candidate.h"
#include "draft.h"
#include "legacy.h"
#include "proto/base/image_name.h"
#include "proto/base/str.h"
#include "scheduler/state/data/bind_mounts.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/rules.h"

/* Whether a rollback has returned to the accepted migration SVC, which is not known to work on the present data. */
static bool may_fail_when_repeated(const struct service *svc) {
    if (svc->trial) return app_history_accepted_was_rollback(svc->app);

    const struct task *t = state_newest(svc, 1);
    const bool completed = t && rule_current(t) && t->status.state == ORLOP__TASK_STATE__COMPLETE;
    return svc->repeats_migration && !completed;
}

struct spec *release_pin_accepted(const struct app *a) {
    if (legacy_applies(a)) return legacy_pin_accepted(a);

    struct spec *accepted = a->release.accepted;
    auto_strv struct strv repeated = {0};
    for (size_t i = 0; i < accepted->app->n_services; i++) {
        const struct spec_service *def = &accepted->services[i];
        const struct service *svc = def->awaited ? map_get(&a->services, def->def->name) : NULL;
        if (svc && may_fail_when_repeated(svc) && strv_add(&repeated, svc->name) < 0) return NULL;
    }
    if (!repeated.n) return spec_pin(accepted);

    /* Restores and clones must ignore the same failures. */
    Orlop__App annotated = *accepted->app;
    struct spec *copy;
    annotated.repeated_migrations = repeated.v;
    annotated.n_repeated_migrations = repeated.n;
    if (spec_copy_sealed(&annotated, accepted->revision, &copy) < 0) return NULL;
    spec_unref(spec_pin(copy));
    return copy;
}

const struct spec *release_accepted_spec_of(const struct service *svc) {
    if (legacy_applies(svc->app)) return legacy_accepted_spec_of(svc);
    return svc->oneoff ? svc->oneoff : svc->app->release.accepted;
}

/* app.spec has the accepted definition of each job, and the networks that exist now. */
const struct spec *release_job_spec(const struct service *job) {
    return legacy_applies(job->app) ? legacy_job_spec(job) : job->app->spec;
}

const struct spec_service *release_job_def(const struct service *job) {
    const struct spec_service *def = spec_find(release_job_spec(job), job->name);
    return def && def->def->schedule ? def : NULL;
}

bool release_is_trying(const struct service *svc) {
    return svc->trial != TRIAL_NONE;
}

bool release_is_pending_for(const struct service *svc) {
    const struct releases *r = &svc->app->release;
    if (!r->candidate || svc->oneoff) return release_is_trying(svc);

    const struct spec_service *accepted = spec_find(r->accepted, svc->name);
    const struct spec_service *next = spec_find(r->candidate->manifest, svc->name);
    if (!accepted || !next) return accepted != next;
    return !spec_is_alike(accepted, next) || !draft_messages_equal(accepted->def, next->def);
}

bool release_has_stopped_migration(const struct service *svc) {
    const bool is_held_back =
        svc->is_skipped || svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLED_BACK;
    return is_held_back && svc->n_resting && rule_is_oneshot(svc);
}

bool release_has_pending_admin_removal(const struct app *a) {
    if (!a->release.candidate) return false;

    const struct spec *accepted = a->release.accepted, *p = app_history_at(a, 0);
    for (size_t i = 1; p && p->restricted; i++) p = app_history_at(a, i);
    const bool is_undecided = p && p->revision > accepted->revision && !*p->revert_reason;

    for (size_t i = 0; is_undecided && i < accepted->app->n_services; i++)
        if (!spec_find(p, accepted->app->services[i]->name)) return true;
    return false;
}

const struct spec *release_candidate_unless_failed(const struct app *a) {
    const struct candidate *c = a->release.candidate;
    return c && !c->failed ? c->manifest : NULL;
}

int release_check_no_candidate(const struct app *a, struct err *why) {
    if (!a || a->removing || !(a->release.candidate || legacy_requested(a->spec))) return 0;
    return err_say(why, -EBUSY,
                   "app %s has an unfinished release: complete it with `orlop up`, or roll it back",
                   a->spec->app->name);
}

bool release_is_stateful(const struct service *svc, const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_mounts; i++) {
        const Orlop__Mount *m = def->mounts[i];
        const bool is_volume =
            m->kind == ORLOP__MOUNT__KIND__VOLUME && (*m->source || *m->of_service);
        if (!m->read_only && (is_volume || binds_is_host_path(def, m))) return true;
    }
    return release_has_data_in_containers(svc);
}

bool release_has_data_in_containers(const struct service *svc) {
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (data_in_task(t)) return true;
    return false;
}

/* A revision of release 0.6 has no origin, but only a build has the default name. */
bool release_is_own_code(const Orlop__App *app, const Orlop__Service *def) {
    return (def->origin && def->origin->built) ||
           image_name_is_default(def->image, app->name, def->name);
}

bool release_migration_rerun_failed(const struct task *t) {
    if (!t->service->repeats_migration || t->want != ORLOP__WANT__WANT_RUN || !rule_current(t))
        return false;
    return rule_final(t) ? t->status.state == ORLOP__TASK_STATE__FAILED && !rule_replaceable(t)
                         : t->status.failures > 0;
}

void release__note_working(const struct task *t) {
    struct service *svc = t->service;
    if (svc->has_worked) return;

    if (legacy_applies(svc->app))
        legacy_note_working(t);
    else
        svc->has_worked = !t->def->once && spec_has_alike(release_accepted_spec_of(svc), t->def);
}
