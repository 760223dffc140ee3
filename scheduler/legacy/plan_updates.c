// SPDX-License-Identifier: Apache-2.0
/* The decisions on releases while some scheduler still needs an old state version. A stateless service on which nothing
 * depends returns to its last good revision when a peer, a service of the same `up`, fails. */
#include "plan_updates.h"

#include "accepted.h"
#include "added.h"
#include "release_settings.h"
#include "scheduler/state/swap_locks.h"
#include "update.h"
#include "versions.h"
#include <errno.h>

static const struct legacy_peers *peers_of(const struct work *w) {
    return &container_of(w->rollouts, struct legacy_planner, rollouts)->peers;
}

static uint64_t newest_multi_service_release(const struct app *a) {
    uint64_t idx = 0;
    size_t updates = 0;
    void *value;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);) {
        const struct service *svc = value;
        updates += svc->update.phase != ORLOP__UPDATE_PHASE__UPDATE_DONE;
        if (svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLING && svc->restarted_idx > idx)
            idx = svc->restarted_idx;
    }
    return updates > 1 ? idx : 0;
}

/* An update that waits for a dependency or a node can still fail afterwards, and must then revert the other services.
 * It does not delay them if the dependency has failed, or if all its data is on nodes that are down. */
static bool is_update_outcome_pending(struct plan *p, const struct service *svc) {
    if (svc->update.phase != ORLOP__UPDATE_PHASE__UPDATE_ROLLING) return false;
    const struct spec_service *target = update_target(svc);
    const enum gate gate = gate_check_with(&p->gates, p->s, svc, target, NULL);
    if (gate == GATE_NEVER ||
        (gate == GATE_WAITS && gate_failed_dependency(&p->gates, svc, target)))
        return false;
    if (update_is_blocked(svc)) return true;
    struct update_count c;
    legacy_update_count(p->s, svc, p->now_ms, false, &c);
    const bool stranded = c.away && c.away >= rule_active(svc) && !update_is_stateless(svc);
    return !stranded && legacy_update_next(svc, &c) != ORLOP__UPDATE_PHASE__UPDATE_DONE;
}

static int note_dependencies(struct legacy_peers *r, const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_depends_on; i++)
        if (map_set(&r->dependencies, def->depends_on[i]->service, r) < 0) return -ENOMEM;
    return 0;
}

int legacy_collect_peers(struct plan *p, const struct app *a, struct legacy_peers *ret) {
    *ret = (struct legacy_peers){
        .idx = p->s->rules >= RULES_LAST_GOOD ? newest_multi_service_release(a) : 0};
    for (size_t i = 0; ret->idx && i < a->spec->app->n_services; i++) {
        const Orlop__Service *def = a->spec->app->services[i];
        const struct service *svc = map_get(&a->services, def->name);
        if (note_dependencies(ret, def) < 0) return -ENOMEM;
        if (!svc || svc->restarted_idx != ret->idx) continue;
        if (update_has_failed(svc) &&
            (!ret->failed || svc->update.since_ms < ret->failed->update.since_ms))
            ret->failed = svc;
        ret->undecided = ret->undecided || is_update_outcome_pending(p, svc);
    }
    return 0;
}

static bool rolls_back_with_peers(const struct legacy_peers *r, const struct service *svc) {
    if (!r->idx || svc->restarted_idx != r->idx ||
        svc->update.phase != ORLOP__UPDATE_PHASE__UPDATE_ROLLING ||
        map_get(&r->dependencies, svc->name))
        return false;
    /* `restart` gives the same index to a service that failed in an earlier release. */
    if (r->failed && r->failed->update.since_ms < svc->update.since_ms) return false;
    const Orlop__UpdateConfig *how = update_target(svc)->def->update;
    return (!how || how->failure_action == ORLOP__UPDATE_CONFIG__ACTION__ROLL_BACK) &&
           update_is_stateless(svc) && update_can_roll_back(svc->app->state, svc, NULL);
}

static bool revert_with(struct work *w, const struct service *failed) {
    Orlop__EntryUpdateStep *e =
        plan__update(w->p, w->svc, ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK, NULL);
    if (e) e->failed_peer = failed->name;
    return true;
}

/* An update usually waits for a failed dependency. It fails too if the release has already changed the running app. */
static const struct service *rejecting_dependency(struct work *w) {
    const struct service *svc = w->svc;
    const bool splits = legacy_reverts_network_change(svc);
    if (!splits && !svc->update.fallback) return NULL;
    const struct service *d = gate_failed_dependency(&w->p->gates, svc, update_target(svc));
    return d && (splits || (rule_is_oneshot(d) && release_settings_changed(svc))) ? d : NULL;
}

/* A revert must not interrupt the update of a database, or a migration. */
static bool is_changing_data(const struct app *a) {
    void *value;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);) {
        const struct service *svc = value;
        const struct task *t = state_newest(svc, 1);
        if (update_is_advancing(svc) && !update_is_stateless(svc)) return true;
        if (t && t->def->awaited && rule_serving(t) && !t->status.failures) return true;
    }
    return false;
}

static bool decide_added(struct work *w) {
    const struct service *svc = w->svc;
    struct update_count c;
    if (swaps_check_none_in_progress(w->p->s, svc->app->name, NULL) < 0) return false;
    const Orlop__UpdatePhase verdict =
        added_service_rollout_phase(svc, w->p->now_ms, w->gate != GATE_OPEN, &c);
    const struct service *dependency =
        gate_was_passed(svc) ? NULL : gate_failed_dependency(&w->p->gates, svc, w->wish.def);
    if (c.wake_ms != INT64_MAX) plan__wake(w->p, c.wake_ms);
    if ((c.failed || dependency) && is_changing_data(svc->app)) return false;
    if (dependency) return revert_with(w, dependency);
    return verdict != ORLOP__UPDATE_PHASE__UPDATE_ROLLING && plan__update(w->p, svc, verdict, NULL);
}

/* The new definition of SVC may need an added service, so it must remain possible to revert both. */
static bool waits_for_added(const struct service *svc) {
    void *other;
    for (size_t i = 0; map_next(&svc->app->services, &i, NULL, &other);)
        if (added_service_is_on_probation(other))
            return svc->update.first_revision &&
                   svc->update.first_revision - 1 == accepted_spec_of(other)->revision &&
                   update_is_stateless(svc);
    return false;
}

bool legacy_plan_rejection(struct work *w) {
    if (legacy_is_added(w->svc)) return decide_added(w);
    if (rolls_back_with_peers(peers_of(w), w->svc) && peers_of(w)->failed)
        return revert_with(w, peers_of(w)->failed);
    const struct service *dependency = rejecting_dependency(w);
    return dependency && revert_with(w, dependency);
}

bool legacy_update_completes(const struct work *w) {
    if (peers_of(w)->undecided && rolls_back_with_peers(peers_of(w), w->svc)) return false;
    return !legacy_is_stopped(w->svc) && !waits_for_added(w->svc);
}

int legacy_plan_acceptance(struct plan *p, const struct app *a) {
    const struct service *any = map_get(&a->services, a->spec->app->services[0]->name);
    Orlop__EntryUpdateStep *e = plan__update(p, any, ORLOP__UPDATE_PHASE__UPDATE_DONE, NULL);
    if (e) e->accept_release = true;
    return p->error;
}
