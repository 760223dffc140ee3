// SPDX-License-Identifier: Apache-2.0
#include "trial.h"

#include <stdio.h>

#include "canary.h"
#include "candidate.h"
#include "draft.h"
#include "legacy.h"
#include "partial.h"
#include "proto/base/str.h"
#include "release.h"
#include "scheduler/state/rules.h"

/* --- what a deployment tests ----------------------------------------------------------------- */

static bool is_stopped(const struct service *svc) {
    return (svc->n_resting || !rule_replicas(svc)) && !rule_active(svc);
}

static enum trial choose_trial(const struct app *a, const struct spec_service *def, bool selected) {
    const struct service *svc = map_get(&a->services, def->def->name);
    const bool exists = svc && !svc->removed;
    const bool runs_it = exists && spec_has_alike(a->spec, def);

    /* A replica count of 0 that comes from `scale` only interrupts a trial. */
    if (!def->def->replicas) return runs_it && !selected ? svc->trial : TRIAL_NONE;
    if (spec_has_alike(a->release.accepted, def)) return TRIAL_NONE;
    if (runs_it && svc->trial == TRIAL_NONE) return TRIAL_NONE; /* it has joined */

    if (def->once) return def->required ? TRIAL_MIGRATION : TRIAL_UNTESTED;
    if (!exists || !spec_find(a->release.accepted, svc->name)) return TRIAL_ADDED;
    if (rule_is_oneshot(svc)) return TRIAL_UNTESTED;

    /* The previous candidate may have replaced the replicas that showed whether it was serving. */
    if (svc->trial) return svc->trial;
    if (is_stopped(svc)) return TRIAL_UNTESTED;
    return svc->update.good || update_has_served(svc, a->spec) ? TRIAL_UPDATE : TRIAL_UNTESTED;
}

static bool has_ever_worked(const struct app *a, const struct spec_service *accepted) {
    const struct service *svc = map_get(&a->services, accepted->def->name);
    if (!svc || svc->removed) return true; /* the previous candidate has stopped it first */
    if (accepted->awaited) return svc->has_worked;

    return svc->has_worked || accepted->def->schedule ||
           update_has_served(svc, a->release.accepted);
}

static bool is_changed_or_removed(const struct spec_service *accepted,
                                  const struct spec *requested) {
    const struct spec_service *next = spec_find(requested, accepted->def->name);
    if (!next || !spec_is_alike(next, accepted)) return true;

    for (size_t i = 0; i < accepted->def->n_routes; i++)
        if (!draft_find_route(next->def, accepted->def->routes[i])) return true;
    return next->def->replicas < accepted->def->replicas;
}

bool trial_choose_all(const struct app *a, const struct spec *requested,
                      const Orlop__AppApplyRequest *r, enum trial *ret) {
    bool updates = false, tests = false;
    for (size_t i = 0; i < requested->app->n_services; i++) {
        const struct spec_service *def = &requested->services[i];
        ret[i] = choose_trial(a, def, partial_selects(r, def->def->name));
        updates |= ret[i] == TRIAL_UPDATE;
        tests |= ret[i] == TRIAL_ADDED || ret[i] == TRIAL_MIGRATION;
    }
    if (updates) return true;

    const struct spec *accepted = a->release.accepted;
    for (size_t i = 0; tests && i < accepted->app->n_services; i++) {
        const struct spec_service *def = &accepted->services[i];
        if (is_changed_or_removed(def, requested) && has_ever_worked(a, def)) return true;
    }
    return false;
}

/* --- results --------------------------------------------------------------------------------- */

bool trial_is_monitoring(const struct service *svc) {
    return svc->trial == TRIAL_ADDED && rule_active(svc);
}

bool trial_is_stopped(const struct service *svc) {
    if (legacy_applies(svc->app)) return legacy_is_stopped(svc);
    return svc->trial && is_stopped(svc);
}

/* Replicas are replaced in order, so this saves counting them for most of an update. */
static bool last_replica_is_outdated(const struct service *svc) {
    const struct task *t = state_newest(svc, rule_replicas(svc));
    return t && rule_serving(t) && !rule_current(t);
}

/* The update itself decides whether it has failed: update_next(). */
static enum trial_result result_of_update(const struct service *svc, int64_t now_ms, bool waits,
                                          struct update_count *c) {
    if (update_has_failed(svc)) return TRIAL_FAILED;
    if (update_is_blocked(svc) || last_replica_is_outdated(svc)) return TRIAL_OPEN;

    update_count(svc->app->state, svc, now_ms, waits, c);
    return update_next(svc, c) == ORLOP__UPDATE_PHASE__UPDATE_DONE ? TRIAL_PASSED : TRIAL_OPEN;
}

/* The task that runs the candidate's definition in SLOT, or NULL. */
static const struct task *task_on_trial(const struct service *svc, uint32_t slot) {
    const struct task *t = state_newest(svc, slot);
    const bool wanted = t && t->want == ORLOP__WANT__WANT_RUN && rule_wants(svc, slot);
    return wanted && rule_current(t) ? t : NULL;
}

bool trial_restarts_endlessly(const struct task *t) {
    const Orlop__RestartPolicy *policy = t ? t->def->def->restart : NULL;
    return t &&
           (t->tries >= TRIAL_MIGRATION_RESTARTS ||
            (t->status.restarts >= TRIAL_MIGRATION_RESTARTS && !(policy && policy->max_attempts)));
}

static enum trial_result result_of_one_shot(const struct service *svc, struct update_count *c) {
    for (uint32_t slot = 1; slot < svc->n_slots; slot++) {
        const struct task *t = task_on_trial(svc, slot);
        if (!t) continue;

        const Orlop__TaskState state = t->status.state;
        const bool failed =
            state == ORLOP__TASK_STATE__FAILED || state == ORLOP__TASK_STATE__REJECTED;
        if (state == ORLOP__TASK_STATE__COMPLETE || release_migration_rerun_failed(t)) {
            c->standing++;
        } else if (failed && !rule_went_with_node(t)) {
            update_describe_failure(t, c->reason);
            return TRIAL_FAILED;
        } else if (trial_restarts_endlessly(t)) {
            snprintf(c->reason, sizeof c->reason, "%s has not completed after %d restarts",
                     svc->name, TRIAL_MIGRATION_RESTARTS);
            return TRIAL_FAILED;
        }
    }
    return c->standing >= rule_active(svc) ? TRIAL_PASSED : TRIAL_OPEN;
}

/* Whether DEF gets a route, port or address that clients of another service already use. */
static bool takes_over_clients(const Orlop__App *accepted, const Orlop__Service *def) {
    for (size_t i = 0; (def->n_routes || def->n_ports) && i < accepted->n_services; i++) {
        const Orlop__Service *other = accepted->services[i];
        if (str_eq(other->name, def->name)) continue;
        if (draft_services_share_route(other, def) || draft_services_collide(other, def))
            return true;
    }
    return false;
}

static enum trial_result result_of_new_replica(const struct task *t, bool has_clients,
                                               int64_t now_ms, bool waits, struct update_count *c) {
    const struct spec *requested = t->service->app->release.candidate->manifest;
    if (has_clients && update_listens_nowhere(t, spec_find(requested, t->service->name)->def))
        update_wait_for_port(t, now_ms, c);
    else if (update_is_stable(t, now_ms, &c->wake_ms) || (!has_clients && rule_exited_ok(t)))
        return TRIAL_PASSED;
    else
        update_count_failure(t, now_ms, waits, c);

    return c->failed ? TRIAL_FAILED : TRIAL_OPEN;
}

/* For a service that has no serving predecessor. */
static enum trial_result result_of_start(const struct service *svc, int64_t now_ms, bool waits,
                                         struct update_count *c) {
    const struct releases *r = &svc->app->release;
    const Orlop__Service *requested = spec_find(r->candidate->manifest, svc->name)->def;
    const bool has_clients = takes_over_clients(r->accepted->app, requested);
    const bool tolerates_failures =
        update_config(svc)->failure_action == ORLOP__UPDATE_CONFIG__ACTION__CONTINUE;

    uint32_t finished = 0;
    for (uint32_t slot = 1; slot < svc->n_slots; slot++) {
        const struct task *t = task_on_trial(svc, slot);
        if (!t) continue;

        c->failed = 0;
        const enum trial_result result = result_of_new_replica(t, has_clients, now_ms, waits, c);
        if (result == TRIAL_FAILED && !tolerates_failures) return TRIAL_FAILED;
        finished += result != TRIAL_OPEN;
        c->standing += result == TRIAL_PASSED;
    }
    return finished >= rule_active(svc) ? TRIAL_PASSED : TRIAL_OPEN;
}

enum trial_result trial_result(const struct service *svc, int64_t now_ms, bool waits,
                               struct update_count *ret) {
    *ret = (struct update_count){.wake_ms = INT64_MAX};
    if (trial_is_stopped(svc)) return TRIAL_OPEN;
    if (svc->update.phase) return result_of_update(svc, now_ms, waits, ret);
    if (svc->trial == TRIAL_MIGRATION || rule_is_oneshot(svc)) return result_of_one_shot(svc, ret);
    return result_of_start(svc, now_ms, waits, ret);
}

bool trial_has_passed(const struct service *svc, int64_t now_ms) {
    struct update_count c;
    return svc->trial && trial_result(svc, now_ms, true, &c) == TRIAL_PASSED;
}

bool trial_fails_without_rejection(const struct service *svc, int64_t now_ms) {
    struct update_count c;
    const enum trial_result result = svc->trial ? trial_result(svc, now_ms, true, &c) : TRIAL_OPEN;
    if (result == TRIAL_PASSED) return c.failed && !c.standing;
    return result == TRIAL_FAILED && !trial_decides(svc);
}

/* --- data ------------------------------------------------------------------------------------ */

static bool can_change_data(const struct service *svc) {
    if (!svc->trial) return false;

    const struct spec_service *def = state_def_in(svc->app->spec, svc);
    return svc->trial == TRIAL_MIGRATION || def->once || release_is_stateful(svc, def->def);
}

bool trial_must_join(const struct service *svc, int64_t now_ms) {
    struct update_count c;
    if (!can_change_data(svc) || trial_result(svc, now_ms, true, &c) != TRIAL_PASSED) return false;

    const bool only_tolerated = c.failed && !c.standing;
    return !only_tolerated;
}

static bool has_started_container(const struct service *svc) {
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (t->node && rule_lives(t) && !t->status.failures &&
            spec_has_alike(svc->app->spec, t->def))
            return true;
    }
    return false;
}

bool trial_is_changing_data(const struct service *svc, int64_t now_ms) {
    /* These could wait for a user indefinitely. */
    if (trial_is_stopped(svc) || canary_is_undecided(svc)) return false;

    struct update_count c;
    return can_change_data(svc) && has_started_container(svc) &&
           trial_result(svc, now_ms, true, &c) == TRIAL_OPEN;
}

bool trial_has_failed_candidate(const struct service *svc) {
    return svc->trial && svc->app->release.candidate->failed;
}

bool trial_is_cancelled(const struct service *svc) {
    if (!trial_has_failed_candidate(svc)) return false;

    const bool has_returned = state_spec_of(svc) != svc->app->spec;
    const bool cannot_return = svc->update.unrunnable != NULL;
    return !has_returned && !cannot_return && !has_started_container(svc);
}
