// SPDX-License-Identifier: Apache-2.0
#include "accepted.h"

#include <errno.h>

#include "proto/base/str.h"
#include "release/added.h"
#include "release/app_history.h"
#include "release/staged.h"
#include "rules.h"
#include "tables.h"

const struct spec_service *accepted_scheduled_job_def(const struct service *job) {
    const struct spec_service *def = spec_find(accepted_job_spec(job), job->name);
    return def && def->def->schedule ? def : NULL;
}

static bool has_started(const struct service *svc, const struct spec_service *def) {
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (rule_started(t) && spec_is_alike(t->def, def)) return true;
    }
    return svc->acceptance.proven;
}

const struct spec *accepted_spec_before_migration(const struct service *svc) {
    const struct spec_service *def =
        accepted_has_candidate(svc) ? NULL : state_def_in(svc->app->spec, svc);
    for (size_t i = 0; def && !def->def->schedule && i < def->def->n_depends_on; i++) {
        const Orlop__Dependency *dep = def->def->depends_on[i];
        if (dep->optional || dep->condition != ORLOP__DEPENDENCY__CONDITION__COMPLETED) continue;
        const struct service *d = map_get(&svc->app->services, dep->service);
        const struct spec *p = d ? d->acceptance.spec : NULL;
        const struct spec_service *before = p ? spec_find(p, svc->name) : NULL;
        if (before && !spec_is_alike(before, def)) return has_started(svc, def) ? NULL : p;
    }
    return NULL;
}

bool accepted_migration_rerun_failed(const struct task *t) {
    if (!t->service->acceptance.repeated || t->want != ORLOP__WANT__WANT_RUN || !rule_current(t))
        return false;
    return rule_final(t) ? t->status.state == ORLOP__TASK_STATE__FAILED && !rule_replaceable(t)
                         : t->status.failures > 0;
}

static bool same_schedule(const Orlop__Schedule *a, const Orlop__Schedule *b) {
    if (!a || !b) return a == b;
    return str_eq(a->text, b->text) &&
           str_eq(a->zone ? a->zone->name : "", b->zone ? b->zone->name : "");
}

/* BEFORE may be NULL. */
static bool definition_or_schedule_differs(const struct spec_service *before,
                                           const struct spec_service *now) {
    return !before || !spec_is_alike(before, now) ||
           !same_schedule(before->def->schedule, now->def->schedule);
}

static void accept_candidate(struct service *svc) {
    if (!svc->acceptance.spec) return;
    const struct spec_service *before = accepted_scheduled_job_def(svc);
    spec_unref(svc->acceptance.spec);
    svc->acceptance.spec = NULL;
    svc->acceptance.withdrawn = false;
    const struct spec_service *now = accepted_scheduled_job_def(svc);
    if (before && now && !same_schedule(before->def->schedule, now->def->schedule))
        svc->job.last_s = 0;
}

/* The last revision that had DEF decides, because the result is recorded when a revision is replaced. */
static bool succeeded_before(const struct app *a, const struct spec_service *def) {
    for (size_t i = 0; i < a->n_history; i++) {
        const struct spec_service *then = spec_find(a->history[i], def->def->name);
        if (then && spec_is_alike(then, def)) return !then->failed;
    }
    return false;
}

void accepted__on_new_revision(struct service *svc, struct spec *old) {
    const struct app *a = svc->app;
    if (!old || !state_version_at_least(svc, RULES_ACCEPTED)) return;
    const struct spec_service *before = spec_find(old, svc->name);
    const struct spec_service *now = spec_find(a->spec, svc->name);
    struct acceptance *x = &svc->acceptance;
    if (added_service_is_unaccepted(svc) && (a->spec->cause == SPEC_DEPLOY || a->spec->requested) &&
        before && !before->awaited && !before->def->schedule)
        return;
    if (a->removing || !now || !(now->awaited || now->def->schedule)) {
        accept_candidate(svc);
        x->repeated = false;
        return;
    }
    if (!definition_or_schedule_differs(before, now)) return;
    x->repeated = now->awaited && a->spec->cause == SPEC_ROLLBACK && succeeded_before(a, now);
    if (a->spec->cause != SPEC_DEPLOY ||
        (x->spec && !definition_or_schedule_differs(spec_find(x->spec, svc->name), now)))
        accept_candidate(svc);
    else if (!x->spec)
        x->spec = spec_ref(old);
}

void accepted__mark_known_good(const struct task *t) {
    struct service *svc = t->service;
    if (svc->acceptance.proven || !state_version_at_least(svc, RULES_ACCEPTED)) return;
    const struct spec_service *def = state_def_in(accepted_spec_of(svc), svc);
    svc->acceptance.proven = def && !def->once && spec_is_alike(def, t->def);
}

static bool waits_for_migration(const struct service *job) {
    const Orlop__Service *def = spec_find(job->app->spec, job->name)->def;
    for (size_t i = 0; i < def->n_depends_on; i++) {
        const Orlop__Dependency *dep = def->depends_on[i];
        const struct service *d = map_get(&job->app->services, dep->service);
        if (d && d->acceptance.spec && !dep->optional &&
            dep->condition == ORLOP__DEPENDENCY__CONDITION__COMPLETED)
            return true;
    }
    return false;
}

/* Call only if no update of SVC's release is unfinished or has failed. */
static void accept_if_job(struct service *svc) {
    if (svc->acceptance.spec && !svc->acceptance.withdrawn &&
        spec_find(svc->app->spec, svc->name)->def->schedule && !waits_for_migration(svc))
        accept_candidate(svc);
}

void accepted__promote_ready_candidates(struct app *a) {
    bool updating = false;
    void *value;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);) {
        struct service *svc = value;
        const struct spec_service *def =
            svc->acceptance.spec ? spec_find(a->spec, svc->name) : NULL;
        updating |= (svc->update.phase && !staged_will_remove_service(svc)) ||
                    added_service_delays_jobs(svc);
        if (def && def->awaited &&
            (!def->def->replicas || state__has_completed_hash(svc, def->hash)))
            accept_candidate(svc);
    }
    if (!a->spec->has_jobs) return;
    for (size_t i = 0; !updating && map_next(&a->services, &i, NULL, &value);)
        updating = accepted_spec_before_migration(value) != NULL;
    for (size_t i = 0; !updating && map_next(&a->services, &i, NULL, &value);) accept_if_job(value);
}

static bool is_included(const Orlop__AppApplyRequest *r, const struct service *svc) {
    for (size_t i = 0; i < r->n_only; i++)
        if (str_eq(r->only[i], svc->name)) return true;
    return !r->n_only;
}

/* `up JOB` is a release of its own, so the failed update of another service does not hold it back. */
static void accept_partial_release(struct app *a, const Orlop__AppApplyRequest *r) {
    for (size_t i = 0; i < r->n_only; i++) {
        const struct service *svc = map_get(&a->services, r->only[i]);
        if (svc && (svc->update.phase || added_service_is_unaccepted(svc) ||
                    accepted_spec_before_migration(svc)))
            return;
    }
    for (size_t i = 0; i < r->n_only; i++) {
        struct service *svc = map_get(&a->services, r->only[i]);
        if (svc) accept_if_job(svc);
    }
}

/* R has made the newest revision. If it has restored only data, the pending release continues. */
static bool restore_cancels_pending_release(const struct app *a, const Orlop__AppApplyRequest *r) {
    for (size_t i = 0; !a->spec->requested && a->n_history && i < r->n_only; i++) {
        const struct spec_service *now = spec_find(a->spec, r->only[i]);
        if (now && definition_or_schedule_differs(spec_find(a->history[0], r->only[i]), now))
            return true;
    }
    return false;
}

static void restore_repeated_migrations(const struct app *a, const Orlop__AppApplyRequest *r) {
    for (size_t i = 0; r->app && i < r->app->n_repeated_migrations; i++) {
        struct service *svc = map_get(&a->services, r->app->repeated_migrations[i]);
        const struct spec_service *def = svc ? spec_find(a->spec, svc->name) : NULL;
        if (def && def->awaited && is_included(r, svc) && !svc->acceptance.spec &&
            state_version_at_least(svc, RULES_ACCEPTED))
            svc->acceptance.repeated = true;
    }
}

void accepted__on_deploy_request(struct app *a, const Orlop__AppApplyRequest *r, bool changed) {
    const enum spec_cause cause = app_history_cause(a, r);
    const bool goes_back = cause == SPEC_RESTORE ? changed && restore_cancels_pending_release(a, r)
                                                 : cause != SPEC_DEPLOY;
    void *value;
    /* The user has asked for what a revert deployed, or retries removals that failed. */
    *a->spec->revert_reason = '\0';
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);) {
        struct service *svc = value;
        if (svc->acceptance.spec)
            svc->acceptance.withdrawn =
                !is_included(r, svc) && (goes_back || svc->acceptance.withdrawn);
    }
    restore_repeated_migrations(a, r);
    accepted__promote_ready_candidates(a);
    accept_partial_release(a, r);
}

static void upgrade_app(struct app *a) {
    struct spec *oldest = a->spec;
    void *value;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);) {
        struct spec *p = ((struct service *) value)->update.good;
        if (p && p->revision < oldest->revision) oldest = p;
    }
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const struct spec_service *now = &a->spec->services[i];
        struct service *svc = map_get(&a->services, now->def->name);
        if (svc && !svc->acceptance.spec && (now->awaited || now->def->schedule) &&
            definition_or_schedule_differs(spec_find(oldest, svc->name), now))
            svc->acceptance.spec = spec_ref(oldest);
    }
    accepted__promote_ready_candidates(a);
}

void accepted__init_on_version_upgrade(struct state *s) {
    void *app;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &app);) upgrade_app(app);
}

void accepted_encode(const struct service *svc, Orlop__SnapshotService *out) {
    out->accepted_revision = svc->acceptance.spec ? svc->acceptance.spec->revision : 0;
    out->withdrawn = svc->acceptance.withdrawn;
    out->proven = svc->acceptance.proven;
    out->repeated = svc->acceptance.repeated;
}

int accepted_decode(struct service *svc, const Orlop__SnapshotService *m, struct err *err) {
    const struct app *a = svc->app;
    svc->acceptance = (struct acceptance){
        .withdrawn = m->withdrawn, .repeated = m->repeated, .proven = m->proven};
    if (!m->accepted_revision) return 0;
    for (size_t i = 0; i < a->n_history && !svc->oneoff && spec_find(a->spec, svc->name); i++) {
        if (a->history[i]->revision != m->accepted_revision) continue;
        svc->acceptance.spec = spec_ref(a->history[i]);
        return 0;
    }
    return err_say(err, -EBADMSG, "Raft snapshot: service %s lacks its accepted revision",
                   svc->name);
}
