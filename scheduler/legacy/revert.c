// SPDX-License-Identifier: Apache-2.0
/* Writes the revision that follows the decision on a release. Acceptance deploys its removals (staged.h).
 * A rejection usually only undoes the release's settings
 * (release_settings.h), and each service reverts its own containers. The whole accepted release is deployed after a
 * network change (network_change.h), or if the old settings do not fit the rejected definitions. */
#include <errno.h>
#include <stdio.h>

#include "accepted.h"
#include "added.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "release_settings.h"
#include "scheduler/state/apply/apply_internal.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/network_change.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/swap_locks.h"
#include "staged.h"
#include "update.h"
#include "versions.h"

enum { RESPONSE_BYTES = 1024 };

bool legacy_reverts_network_change(const struct service *svc) {
    const enum spec_cause cause = svc->app->spec->cause;
    return state_version_at_least(svc, RULES_ACCEPTED) && cause != SPEC_REVERT &&
           cause != SPEC_RESTORE && network_change_of(svc);
}

int legacy_check_revert(const struct service *svc, struct err *why) {
    return legacy_applies(svc->app) && legacy_reverts_network_change(svc)
               ? swaps_check_none_in_progress(svc->app->state, svc->app->name, why)
               : 0;
}

const Orlop__Network *legacy_network_def(const struct app *a, const struct spec *p,
                                         const char *key) {
    const struct network *n = p == a->spec ? NULL : state_network_of(a->state, p, key);
    const Orlop__Network *newest = n && !n->retired ? NULL : spec_network(a->spec, key);
    return newest ? newest : spec_network(p, key);
}

/* Returns 1 if APP became a new revision of A. WITHIN_QUOTA skips the quota checks. */
static int deploy_manifest(const struct app *a, Orlop__App *app, bool within_quota,
                           struct err *why) {
    Orlop__AppApplyRequest request = ORLOP__APP_APPLY_REQUEST__INIT;
    request.restricted = true;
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

static int accept_release(struct service *svc, struct err *why) {
    struct app *a = svc->app;
    if (!legacy_is_ready_to_accept(a))
        return err_say(why, -ECANCELED, "the release of %s is not complete", a->name);
    struct spec *requested = steal_ptr(&a->spec->requested);
    const bool restricted = a->spec->restricted;
    struct err refusal = {0};
    int r = deploy_manifest(a, requested->app, true, &refusal);
    if (r < 0 && r != -ENOMEM) {
        a->spec->requested = requested;
        snprintf(a->spec->revert_reason, sizeof a->spec->revert_reason,
                 "the removals of its release failed: %.200s", refusal.text);
        str_make_printable(a->spec->revert_reason, ""); /* truncated UTF-8 could not be stored */
        state__emit(a->state, CHANGE_UPDATE, a, svc, NULL, a->spec->revert_reason);
        return 0;
    }
    spec_unref(requested);
    if (r > 0) a->spec->cause = SPEC_ACCEPT;
    if (r > 0) a->spec->restricted = restricted;
    if (r == 0) a->spec->staged = false;
    return r < 0 ? r : 0;
}

/* The migrations of A that are accepted and have completed. */
static int list_completed_migrations(const struct app *a, struct map *ret) {
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const struct spec_service *def = &a->spec->services[i];
        struct service *svc = map_get(&a->services, def->def->name);
        if (def->awaited && !accepted_has_candidate(svc) &&
            state__has_completed_hash(svc, def->hash) && map_set(ret, def->def->name, svc) < 0)
            return -ENOMEM;
    }
    return 0;
}

/* A revert changes the definition of a completed migration, such as its network, but must not run it again. */
static int keep_migration_completed(struct service *svc) {
    const struct spec_service *def = svc ? rule_wanted(svc) : NULL;
    if (!def || state__has_completed_hash(svc, def->hash)) return 0;
    list_each_entry (struct task, t, &svc->tasks, service_link) {
        if (t->newer || !rule_final(t)) continue;
        if (t->holds) return 0; /* its resources are accounted for by its present definition */
        if (task__set_addresses(t, NULL, 0) < 0) return -ENOMEM;
        state__set_task_spec(t, svc->app->spec);
        t->generation = svc->generation;
        state__touch_task(svc->app->state, t);
    }
    state__record_completed_hash(svc, def->hash);
    return 0;
}

/* 1: the accepted release is the newest revision of A. 0: it cannot be deployed. NETWORKS may be NULL. */
static int deploy_accepted(struct app *a, const struct spec *networks, const char *failed,
                           const char *reason) {
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    Orlop__App app;
    struct map completed = {0};
    const char *name;
    int r = list_completed_migrations(a, &completed);
    if (!r) r = accepted_manifest(a, networks, &arena, &app);
    if (!r) r = deploy_manifest(a, &app, false, &(struct err){0});
    for (size_t i = 0; r > 0 && map_next(&completed, &i, &name, NULL);)
        if (keep_migration_completed(map_get(&a->services, name)) < 0) r = -ENOMEM;
    map_fini(&completed);
    if (r <= 0) return r == -ENOMEM ? r : 0;
    legacy_record_revert(a, failed, SPEC_REVERT, reason);
    return 1;
}

/* Accepts the added services that must survive the revert which FAILED causes. */
static void keep_added_services_with_data(const struct service *failed) {
    map_each (struct service, svc, &failed->app->services)
        if (svc != failed && added_service_survives_revert(svc))
            spec_unref(steal_ptr(&svc->legacy.spec));
}

static int revert_failed_new_service(struct service *svc, const char *reason) {
    struct app *a = svc->app;
    char text[UPDATE_REASON_MAX + 40];
    snprintf(text, sizeof text, "rolling back with its release: %s", reason);
    state__emit(a->state, CHANGE_UPDATE, a, svc, NULL, text);
    staged_discard(a->spec);
    keep_added_services_with_data(svc);
    return deploy_accepted(a, svc->legacy.spec, rule_wanted(svc)->def->name, reason);
}

static int accept_or_revert_new_service(struct service *svc, const Orlop__EntryUpdateStep *e,
                                        struct err *why) {
    struct state *s = svc->app->state;
    struct update_count c;
    Orlop__UpdatePhase verdict = added_service_rollout_phase(svc, s->now_ms, false, &c);
    if (*e->failed_peer) {
        verdict = ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK;
        snprintf(c.reason, sizeof c.reason, "%s, which %s depends on, failed", e->failed_peer,
                 svc->name);
    }
    if (verdict != e->phase || verdict == ORLOP__UPDATE_PHASE__UPDATE_ROLLING)
        return err_say(why, -ECANCELED, "the planned update step of %s is stale", svc->name);
    const bool works = verdict == ORLOP__UPDATE_PHASE__UPDATE_DONE;
    int r = swaps_check_none_in_progress(s, svc->app->name, why);
    if (!r && !works) r = revert_failed_new_service(svc, c.reason);
    if (r) return r < 0 ? r : 0;
    spec_unref(steal_ptr(&svc->legacy.spec));
    svc->has_worked = works && c.standing;
    accepted__promote_ready_candidates(svc->app);
    state__bump(&svc->mod, &svc->mod_before, s->applied_idx);
    state__touch_service(s, svc);
    state__emit(s, CHANGE_UPDATE, svc->app, svc, NULL,
                works ? "done" : "its release cannot be reverted");
    return 0;
}

static int revert_whole_release(struct service *svc, bool with_networks, const char *reason) {
    struct app *a = svc->app;
    keep_added_services_with_data(svc);
    int r = deploy_accepted(a, with_networks ? svc->update.good : NULL, svc->name, reason);
    if (r <= 0) return r;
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
    if (r > 0) legacy_record_revert(svc->app, svc->name, SPEC_REVERT_SETTINGS, "");
    return r;
}

static int revert_release(struct service *svc, char *reason, size_t size) {
    struct err why = {0};
    /* A newer release removes SVC and has replaced the settings of its failed update. */
    if (staged_will_remove_service(svc) && !legacy_reverts_network_change(svc)) return 0;
    /* SVC must serve its clients until the release is accepted, which it cannot do from the old network. */
    if (staged_will_remove_service(svc)) {
        const size_t at = strnlen(reason, size / 2);
        snprintf(reason + at, size - at, "; remove %s before you change the network", svc->name);
    }
    if (!update_has_failed(svc)) staged_discard(svc->app->spec);
    int r = legacy_reverts_network_change(svc) ? revert_whole_release(svc, true, reason) : 0;
    if (r || !release_settings_changed(svc)) return r;
    r = revert_settings(svc, &why);
    if (r == -ENOMEM) return r;
    if (r >= 0) return svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_DONE;
    if (!*reason) return 0; /* the containers are back, and the first attempt has been reported */
    r = revert_whole_release(svc, false, reason);
    const size_t len = strnlen(reason, size / 2);
    snprintf(reason + len, size - len, "; its other changes cannot be reverted: %.150s", why.text);
    return r;
}

/* The phase of SVC after the update of PEER, a service of the same release, has failed. */
static Orlop__UpdatePhase follow_peer(const struct service *svc, const char *peer,
                                      struct update_count *c) {
    const struct service *failed = map_get(&svc->app->services, peer);
    if (failed && (legacy_reverts_network_change(svc) ||
                   (rule_is_oneshot(failed) && release_settings_changed(svc)))) {
        snprintf(c->reason, sizeof c->reason, "%s, in the same release, failed", peer);
        return ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK;
    }
    if (!failed || !update_has_failed(failed)) return svc->update.phase;
    snprintf(c->reason, sizeof c->reason, "the update of %s, in the same release, failed", peer);
    return ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK;
}

static int step_to(struct service *svc, Orlop__UpdatePhase phase, struct update_count *c) {
    if (phase == ORLOP__UPDATE_PHASE__UPDATE_DONE) {
        update_end(svc);
        svc->has_worked = c->standing && state_version_at_least(svc, RULES_ACCEPTED);
        if (svc->app->spec->has_jobs) accepted__promote_ready_candidates(svc->app);
        apply__announce_update(svc, c->reason);
        return 0;
    }
    const int r = revert_release(svc, c->reason, sizeof c->reason);
    if (r) return r < 0 ? r : 0;
    if (phase != ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK) svc->update.first_revision = 0;

    /* Earlier versions forget a revision that cannot run any more. */
    const bool forgets = !state_version_at_least(svc, RULES_ACCEPTED);
    const int e = apply__enter_update_phase(svc, phase, c);
    if (forgets) spec_unref(steal_ptr(&svc->update.unrunnable));
    return e;
}

int legacy_update_step(struct service *svc, const Orlop__EntryUpdateStep *e, struct err *why) {
    struct state *s = svc->app->state;
    if (e->accept_release) return accept_release(svc, why);
    if (legacy_is_added(svc)) return accept_or_revert_new_service(svc, e, why);
    bool rolling = s->rules >= RULES_LAST_GOOD && rule_wanted(svc) &&
                   svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLING;
    if (rolling && e->phase == svc->update.phase)
        return apply__block_update(s, svc, e->blocked, why);
    struct update_count c;
    legacy_update_count(s, svc, s->now_ms, false, &c);
    if (*e->no_place) legacy_update_has_no_place(svc, e->no_place, &c);
    Orlop__UpdatePhase next = rolling && *e->failed_peer ? follow_peer(svc, e->failed_peer, &c)
                                                         : legacy_update_next(svc, &c);
    if (!rule_wanted(svc) || e->phase == svc->update.phase || next != e->phase)
        return err_say(why, -ECANCELED, "the planned update step of %s is stale", svc->name);
    const int r = legacy_check_revert(svc, why);
    return r < 0 ? r : step_to(svc, e->phase, &c);
}

int legacy_revert_update(struct service *svc, const char *reason) {
    struct update_count c = {0};
    snprintf(c.reason, sizeof c.reason, "%s", reason);
    return step_to(svc, ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK, &c);
}
