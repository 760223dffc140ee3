// SPDX-License-Identifier: Apache-2.0
/* The decisions on a candidate release: a service joins the accepted release, the candidate is accepted, or it is
 * rejected. plan/release.c proposes them. */
#include "apply_internal.h"
#include "apply_release.h"
#include "install.h"
#include "proto/base/str.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/canary.h"
#include "scheduler/state/release/candidate.h"
#include "scheduler/state/release/join.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/trial.h"
#include "scheduler/state/swap_locks.h"
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

int apply_check_switch(const struct app *a, const struct spec *p, struct err *why) {
    const struct state *s = a->state;
    if (p == a->spec) return 0;

    int r = swaps_check_none_in_progress(s, a->name, why);
    if (!r) r = apply__check_spec(s, a, p, false, why);
    if (r < 0 || !a->owner.set) return r;

    /* An administrator may have restricted the tenant since P was admitted. */
    const struct quota_nodes q = {.app = a, .spec = p};
    r = state_policy.check_isolation(s, a, p->app, why);
    if (!r) r = state_policy.check_quota(s, a, p->app, NULL, why);
    if (!r) r = state_policy.check_shares(s, &q, why);
    return r < 0 ? r : quota_nodes_check(s, &q, why);
}

static void announce_decision(struct app *a, const char *decision, const char *reason) {
    char text[SPEC_REASON_MAX + 80];
    snprintf(text, sizeof text, "revision %" PRIu64 " %s%s%s", state_revision(a), decision,
             *reason ? ": " : "", reason);
    state__emit(a->state, CHANGE_RELEASE, a, NULL, NULL, text);
}

/* --- accepting ------------------------------------------------------------------------------- */

/* The accepted release now has the definition that SVC runs. */
static void end_trial(struct service *svc) {
    const bool was_monitored = svc->trial == TRIAL_UPDATE || svc->trial == TRIAL_ADDED;
    struct update_count c;
    (void) trial_result(svc, svc->app->state->now_ms, true, &c);
    svc->has_worked = c.standing > 0;

    svc->trial = TRIAL_NONE;
    update_clear(svc);
    if (was_monitored) apply__announce_update(svc, c.reason); /* it names a tolerated failure */
}

/* A service that is unchanged by the candidate can have other networks or volumes in the interim manifest. */
static int accept_service(const struct install *, const struct service_change *c) {
    if (!c->def || c->edited) update_clear(c->svc);
    return c->edited;
}

/* Only the planner knows whether a replica without a node waits for a dependency, or has failed in a tolerated way. */
static bool may_have_passed(const struct service *svc) {
    struct update_count c;
    return trial_result(svc, svc->app->state->now_ms, false, &c) == TRIAL_PASSED;
}

static int accept_candidate(struct app *a, struct err *why) {
    struct spec *p = a->release.candidate->manifest;
    map_each (const struct service, svc, &a->services)
        if (trial_decides(svc) && !may_have_passed(svc))
            return err_say(why, -ECANCELED, "the trial of %s is not over", svc->name);
    int r = apply_check_switch(a, p, why);
    if (r < 0) return r;

    candidate_set_accepted(a, p);
    map_each (struct service, svc, &a->services)
        if (svc->trial) end_trial(svc);
    candidate_end(a);

    const struct install how = {.keeps_stopped = true, .switch_service = accept_service};
    if (p != a->spec) r = install_manifest(a, p, &how);
    app_history_trim(a);
    if (!r) announce_decision(a, "accepted", "");
    return r;
}

/* --- joining --------------------------------------------------------------------------------- */

/* If no accepted release can hold SERVICES, there is no way back. The running manifest is then the only valid one. */
static int join_services(struct app *a, const struct map *services) {
    struct err why = {0};
    int r = join_accepted_release(a, services, &why);
    if (r == -ENOMEM) return r;

    const struct map *joined = r < 0 ? &a->services : services;
    if (r < 0) {
        struct spec *copy = NULL;
        r = spec_copy_sealed(a->spec->app, a->release.accepted->revision, &copy);
        if (!r) r = candidate_add_variant(a, copy);
        if (!r) candidate_set_accepted(a, copy);
        spec_unref(copy);
        if (r < 0) return r;
        announce_decision(a, "cannot be reverted any more", why.text);
    }

    map_each (struct service, svc, joined)
        if (svc->trial) end_trial(svc);
    app_history_trim(a);
    apply__update_quota_usage(a);
    return 0;
}

static int join_passed_services(struct app *a) {
    struct map passed = {0};
    int r = 0;
    map_each_while (!r, struct service, svc, &a->services)
        if (trial_must_join(svc, a->state->now_ms)) r = map_set(&passed, svc->name, svc);

    if (!r && map_len(&passed)) r = join_services(a, &passed);
    map_fini(&passed);
    return r;
}

/* A snapshot must not find the new schema with the old migration, so this does not wait for the planner. */
int apply__join_if_completed(struct service *svc) {
    const bool completed =
        svc->trial == TRIAL_MIGRATION && state__has_completed_hash(svc, rule_wanted(svc)->hash);
    return completed ? join_passed_services(svc->app) : 0;
}

/* --- rejecting ------------------------------------------------------------------------------- */

struct rejection {
    const char *service; /* the one that has failed now, or "" */
    const char *reason;
};

static const char *first_failed_service(const struct spec *candidate) {
    for (size_t i = 0; i < candidate->app->n_services; i++) {
        const struct spec_service *def = &candidate->services[i];
        if (def->failed && !def->superseded) return def->def->name;
    }
    return NULL;
}

/* Why the trial of SVC ends. Returns false if another service is the cause. */
static bool explain(const struct service *svc, const struct rejection *x,
                    char ret[static UPDATE_REASON_MAX]) {
    const struct spec *candidate = svc->app->release.newest;
    const char *first = first_failed_service(candidate);
    if (str_eq(svc->name, x->service)) {
        snprintf(ret, UPDATE_REASON_MAX, "%s", x->reason);
        return true;
    }
    if (!first || str_eq(svc->name, first)) {
        snprintf(ret, UPDATE_REASON_MAX, "%s", candidate->revert_reason);
        return true;
    }
    snprintf(ret, UPDATE_REASON_MAX, "%s, in the same release, failed", first);
    return false;
}

static bool uses_retired_network(const struct service *svc) {
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        for (size_t i = 0; rule_lives(t) && i < t->n_addresses; i++) {
            const struct network *n = state_network(svc->app->state, t->addresses[i].network);
            if (n && n->retired) return true;
        }
    }
    return false;
}

/* RUNNING has the candidate's definition of SVC. */
static Orlop__UpdatePhase phase_after_rejection(const struct service *svc,
                                                const struct spec *running) {
    const Orlop__Service *def = spec_find(running, svc->name)->def;
    const bool asks_to_pause =
        def->update && def->update->failure_action == ORLOP__UPDATE_CONFIG__ACTION__PAUSE;
    const bool is_canary = def->canary && !svc->update.promoted;

    if (asks_to_pause && !is_canary && !uses_retired_network(svc))
        return ORLOP__UPDATE_PHASE__UPDATE_PAUSED;
    return ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK;
}

/* Records the end of the trial as a failed update, which `status` shows until the next deployment of the service. */
static int record_return(const struct service_change *c, const struct rejection *x,
                         Orlop__UpdatePhase phase) {
    struct service *svc = c->svc;
    char reason[UPDATE_REASON_MAX];
    const bool is_cause = explain(svc, x, reason);

    update_clear(svc);
    svc->update = (struct update){.phase = phase,
                                  .good = c->def ? spec_ref(svc->app->spec) : NULL,
                                  .since_ms = svc->app->state->now_ms,
                                  .follows = !is_cause};
    if (update_set_reason(svc, reason) < 0) return -ENOMEM;
    apply__announce_update(svc, reason);
    return 0;
}

static int return_update(const struct service_change *c, const struct rejection *x) {
    struct service *svc = c->svc;
    struct update *u = &svc->update;
    const bool has_returned = update_has_failed(svc) && u->good;
    if (has_returned && spec_has_alike(u->good, c->def)) return 0;

    /* The old replicas that are left become current again. */
    if (!has_returned && u->fallback != ORLOP__UPDATE_FALLBACK__FALLBACK_ACTIVE)
        svc->current_from = u->good_from;

    const bool promoted = u->promoted;
    const int r = record_return(c, x, phase_after_rejection(svc, c->old));
    u->promoted = promoted;
    return r;
}

/* The accepted migration must not run again, so it is left stopped. What waits for it may start if it had succeeded. */
static int return_one_shot(const struct service_change *c, const struct rejection *x) {
    struct service *svc = c->svc;
    svc->removed = false;
    const int r = record_return(c, x, ORLOP__UPDATE_PHASE__UPDATE_ROLLED_BACK);

    for (uint32_t slot = 1; slot <= rule_replicas(svc); slot++)
        svc->n_resting += slots_add(&svc->resting, slot);
    if ((svc->has_worked || c->fresh) && !state__has_completed_hash(svc, c->def->hash))
        state__record_completed_hash(svc, c->def->hash);
    svc->repeats_migration = c->def->awaited && app_history_accepted_was_rollback(svc->app);
    return r;
}

/* A migration that has joined gets the accepted networks, which changes its hash. It must still count as completed.
 * Returns 0 if its containers have not released their resources, which are accounted to their own definition. */
static int keep_completed(const struct service_change *c) {
    struct service *svc = c->svc;
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (!t->newer && (t->holds || t->status.state != ORLOP__TASK_STATE__COMPLETE)) return 0;

    list_each_entry (struct task, t, &svc->tasks, service_link) {
        if (t->newer) continue;
        if (task__set_addresses(t, NULL, 0) < 0) return -ENOMEM;
        state__set_task_spec(t, svc->app->spec);
        state__touch_task(svc->app->state, t);
    }
    if (!state__has_completed_hash(svc, c->def->hash))
        state__record_completed_hash(svc, c->def->hash);
    return 1;
}

static int return_service(const struct install *how, const struct service_change *c) {
    const struct rejection *x = how->ctx;
    struct service *svc = c->svc;
    char reason[UPDATE_REASON_MAX];

    if (!c->def) {
        update_clear(svc);
        const bool keeps_logs = svc->trial && explain(svc, x, reason);
        return keeps_logs ? record_return(c, x, ORLOP__UPDATE_PHASE__UPDATE_ROLLED_BACK) : 0;
    }
    if (svc->trial == TRIAL_UPDATE) return return_update(c, x);
    if (!c->edited && !c->fresh) return 0;

    const struct spec_service *before = spec_find(c->old, svc->name);
    const bool has_joined_as_migration = before && before->once && !svc->trial;
    const int kept = has_joined_as_migration ? keep_completed(c) : 0;
    if (kept) return kept < 0 ? kept : 0;
    if (c->def->once || has_joined_as_migration) return return_one_shot(c, x);

    update_clear(svc);
    return c->edited;
}

static int drop_candidate(struct app *a, const struct rejection *x) {
    app_history_record_dropped(a, a->release.accepted);
    int r = install_manifest(a, a->release.accepted,
                             &(struct install){.switch_service = return_service, .ctx = x});
    candidate_end(a);

    /* The candidate may have removed a migration, and `start` needs a container. */
    void *value;
    for (size_t i = 0; !r && map_next(&a->services, &i, NULL, &value);)
        if (release_has_stopped_migration(value)) r = apply__create_missing_containers(value);

    if (!r) announce_decision(a, "rejected", a->release.newest->revert_reason);
    return r;
}

/* The candidate cannot be dropped yet, but its containers need not serve until then. */
static int return_updates_early(struct app *a, const struct rejection *x) {
    int r = 0;
    map_each_while (!r, struct service, svc, &a->services) {
        if (svc->update.phase != ORLOP__UPDATE_PHASE__UPDATE_ROLLING) continue;
        if (!str_eq(svc->name, x->service) && trial_is_changing_data(svc, a->state->now_ms))
            continue;

        struct update_count c = {0};
        svc->update.follows = !explain(svc, x, c.reason);
        r = apply__enter_update_phase(svc, phase_after_rejection(svc, a->spec), &c);
    }
    return r;
}

static bool other_service_changes_data(const struct app *a, const char *failed) {
    map_each (const struct service, svc, &a->services)
        if (!str_eq(svc->name, failed) && trial_is_changing_data(svc, a->state->now_ms))
            return true;
    return false;
}

static void mark_failed(struct app *a, const char *service, const char *reason) {
    if (a->release.candidate->failed) return;
    a->release.candidate->failed = true;
    app_history_record_failure(a, service, *reason ? reason : "it failed");
}

int apply__reject_candidate(struct app *a, const char *service, const char *reason) {
    const struct rejection x = {service, reason};
    struct err why = {0};
    mark_failed(a, service, reason);
    int r = join_passed_services(a);
    if (r < 0) return r;

    r = other_service_changes_data(a, service) ? -EBUSY
                                               : apply_check_switch(a, a->release.accepted, &why);
    if (r == -ENOMEM) return r;
    return r < 0 ? return_updates_early(a, &x) : drop_candidate(a, &x);
}

void apply__fail_restored_candidates(struct state *s) {
    map_each (struct app, a, &s->apps)
        if (a->release.candidate) mark_failed(a, "", "the cluster was restored during its rollout");
}

/* --- the log entry --------------------------------------------------------------------------- */

int apply__release_step(struct state *s, const Orlop__EntryReleaseStep *e, struct err *why) {
    struct app *a = state_app(s, e->app);
    const struct candidate *c = a ? a->release.candidate : NULL;
    if (!c || c->manifest->revision != e->revision)
        return err_say(why, -ECANCELED, "app %.64s no longer has that candidate", e->app);

    if (e->step == ORLOP__ENTRY_RELEASE_STEP__STEP__JOIN) return join_passed_services(a);
    if (e->step == ORLOP__ENTRY_RELEASE_STEP__STEP__REJECT)
        return apply__reject_candidate(a, e->service, e->reason);
    if (c->failed) return err_say(why, -ECANCELED, "the candidate of %s has failed", a->name);
    return accept_candidate(a, why);
}
