// SPDX-License-Identifier: Apache-2.0
#include "accepted.h"
#include "versions.h"

#include <errno.h>

#include "added.h"
#include "proto/base/str.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/tables.h"
#include "staged.h"

const struct spec *legacy_accepted_spec_of(const struct service *svc) {
    return accepted_spec_of(svc);
}

const struct spec *legacy_job_spec(const struct service *job) {
    return accepted_job_spec(job);
}

bool legacy_has_candidate(const struct service *svc) {
    return accepted_has_candidate(svc);
}

const struct spec *legacy_next_fallback(const struct app *a, size_t *pos) {
    void *svc;
    if (!legacy_applies(a) || a->state->rules < RULES_ACCEPTED) return NULL;
    while (map_next(&a->services, pos, NULL, &svc))
        if (legacy_has_candidate(svc)) return legacy_accepted_spec_of(svc);
    return NULL;
}

static bool has_started(const struct service *svc, const struct spec_service *def) {
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (rule_started(t) && spec_is_alike(t->def, def)) return true;
    return svc->has_worked;
}

const struct spec *accepted_spec_before_migration(const struct service *svc) {
    const struct spec_service *def =
        accepted_has_candidate(svc) ? NULL : state_def_in(svc->app->spec, svc);
    for (size_t i = 0; def && !def->def->schedule && i < def->def->n_depends_on; i++) {
        const Orlop__Dependency *dep = def->def->depends_on[i];
        if (dep->optional || dep->condition != ORLOP__DEPENDENCY__CONDITION__COMPLETED) continue;
        const struct service *d = map_get(&svc->app->services, dep->service);
        const struct spec *p = d ? d->legacy.spec : NULL;
        const struct spec_service *before = p ? spec_find(p, svc->name) : NULL;
        if (before && !spec_is_alike(before, def)) return has_started(svc, def) ? NULL : p;
    }
    return NULL;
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
    if (!svc->legacy.spec) return;
    const struct spec_service *before = release_job_def(svc);
    spec_unref(svc->legacy.spec);
    svc->legacy.spec = NULL;
    svc->legacy.withdrawn = false;
    const struct spec_service *now = release_job_def(svc);
    if (before && now && !same_schedule(before->def->schedule, now->def->schedule))
        svc->job.last_s = 0;
}

/* The last revision that had DEF decides. */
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
    struct acceptance *x = &svc->legacy;
    if (legacy_is_added(svc) && (a->spec->cause == SPEC_DEPLOY || a->spec->requested) && before &&
        !before->awaited && !before->def->schedule)
        return;
    if (a->removing || !now || !(now->awaited || now->def->schedule)) {
        accept_candidate(svc);
        svc->repeats_migration = false;
        return;
    }
    if (!definition_or_schedule_differs(before, now)) return;
    svc->repeats_migration =
        now->awaited && a->spec->cause == SPEC_ROLLBACK && succeeded_before(a, now);
    if (a->spec->cause != SPEC_DEPLOY ||
        (x->spec && !definition_or_schedule_differs(spec_find(x->spec, svc->name), now)))
        accept_candidate(svc);
    else if (!x->spec)
        x->spec = spec_ref(old);
}

void legacy_note_working(const struct task *t) {
    struct service *svc = t->service;
    if (svc->has_worked || !state_version_at_least(svc, RULES_ACCEPTED)) return;
    const struct spec_service *def = state_def_in(accepted_spec_of(svc), svc);
    svc->has_worked = def && !def->once && spec_is_alike(def, t->def);
}

static bool waits_for_migration(const struct service *job) {
    const Orlop__Service *def = spec_find(job->app->spec, job->name)->def;
    for (size_t i = 0; i < def->n_depends_on; i++) {
        const Orlop__Dependency *dep = def->depends_on[i];
        const struct service *d = map_get(&job->app->services, dep->service);
        if (d && d->legacy.spec && !dep->optional &&
            dep->condition == ORLOP__DEPENDENCY__CONDITION__COMPLETED)
            return true;
    }
    return false;
}

/* Call only if no update of SVC's release is unfinished or has failed. */
static void accept_if_job(struct service *svc) {
    if (svc->legacy.spec && !svc->legacy.withdrawn &&
        spec_find(svc->app->spec, svc->name)->def->schedule && !waits_for_migration(svc))
        accept_candidate(svc);
}

void accepted__promote_ready_candidates(struct app *a) {
    bool updating = false;
    void *value;
    map_each (struct service, svc, &a->services) {
        const struct spec_service *def = svc->legacy.spec ? spec_find(a->spec, svc->name) : NULL;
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
        if (svc &&
            (svc->update.phase || legacy_is_added(svc) || accepted_spec_before_migration(svc)))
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
        if (def && def->awaited && is_included(r, svc) && !svc->legacy.spec &&
            state_version_at_least(svc, RULES_ACCEPTED))
            svc->repeats_migration = true;
    }
}

void legacy_after_deployment(struct app *a, const Orlop__AppApplyRequest *r, bool changed) {
    const enum spec_cause cause = legacy_cause(a, r);
    const bool goes_back = cause == SPEC_RESTORE ? changed && restore_cancels_pending_release(a, r)
                                                 : cause != SPEC_DEPLOY;
    /* The user has asked for what a revert deployed, or retries removals that failed. */
    *a->spec->revert_reason = '\0';
    map_each (struct service, svc, &a->services)
        if (svc->legacy.spec)
            svc->legacy.withdrawn = !is_included(r, svc) && (goes_back || svc->legacy.withdrawn);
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
        if (svc && !svc->legacy.spec && (now->awaited || now->def->schedule) &&
            definition_or_schedule_differs(spec_find(oldest, svc->name), now))
            svc->legacy.spec = spec_ref(oldest);
    }
    accepted__promote_ready_candidates(a);
}

void accepted__init_on_version_upgrade(struct state *s) {
    void *app;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &app);) upgrade_app(app);
}

void legacy_encode_service(const struct service *svc, Orlop__SnapshotService *out) {
    out->accepted_revision = svc->legacy.spec ? svc->legacy.spec->revision : 0;
    out->withdrawn = svc->legacy.withdrawn;
}

int legacy_decode_service(struct service *svc, const Orlop__SnapshotService *m, struct err *err) {
    const struct app *a = svc->app;
    svc->legacy.withdrawn = m->withdrawn;
    if (!m->accepted_revision) return 0;
    for (size_t i = 0; i < a->n_history && !svc->oneoff && spec_find(a->spec, svc->name); i++) {
        if (a->history[i]->revision != m->accepted_revision) continue;
        svc->legacy.spec = spec_ref(a->history[i]);
        return 0;
    }
    return err_say(err, -EBADMSG, "Raft snapshot: service %s lacks its accepted revision",
                   svc->name);
}

void legacy_after_completion(struct service *svc) {
    if (svc->legacy.spec) accepted__promote_ready_candidates(svc->app);
}

/* No update may revert to a revision that ran on the replaced files. */
void legacy_after_swap(struct app *a, const Orlop__Swap *w) {
    for (size_t i = 0; *w->manifest && i < w->n_services; i++) {
        struct service *svc = map_get(&a->services, w->services[i]);
        if (svc && update_is_advancing(svc)) update_end(svc);
    }
    accepted__promote_ready_candidates(a);
}
