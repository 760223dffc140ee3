// SPDX-License-Identifier: Apache-2.0
#include "staged.h"
#include "update.h"
#include "versions.h"

#include <errno.h>

#include "accepted_spec.h"
#include "added.h"
#include "proto/base/str.h"
#include "proto/validate/route.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/canary.h"
#include "scheduler/state/release/draft.h"
#include "scheduler/state/release/interim.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/swap_locks.h"

/* --- whether a deployment has a candidate ---------------------------------------------------- */

bool staged_may_defer_removals(const struct app *a, const Orlop__AppApplyRequest *r) {
    return a && !a->removing && a->state->rules >= RULES_ACCEPTED && !r->in_place && !r->create &&
           (!r->has_revision || a->spec->requested) && legacy_cause(a, r) == SPEC_DEPLOY;
}

static bool is_listed(const char *const *names, size_t n, const char *name) {
    for (size_t i = 0; i < n; i++)
        if (str_eq(names[i], name)) return true;
    return false;
}

static bool differs_from(const struct spec *p, const struct spec_service *def) {
    const struct spec_service *other = spec_find(p, def->def->name);
    return !other || !spec_is_alike(other, def);
}

static bool is_candidate(const struct app *a, const struct spec *requested,
                         const struct spec_service *def, const Orlop__AppApplyRequest *r) {
    const char *name = def->def->name;
    const struct service *svc = map_get(&a->services, name);
    const bool edited = differs_from(a->spec, def);
    if (!edited && !a->spec->requested && r->n_only && !is_listed(r->only, r->n_only, name))
        return false;
    if (!svc || svc->removed)
        return def->awaited || added_service_needs_probation(a, a->spec, requested, def);
    if (legacy_is_added(svc)) return true;
    if (!differs_from(accepted_spec_of(svc), def)) return false;
    if (def->once) return def->awaited;
    if (!svc->update.good) return edited && legacy_update_has_served(svc, a->spec);
    return edited || !update_has_failed(svc) || !r->n_only || is_listed(r->only, r->n_only, name);
}

bool staged_stays_rejected(const struct app *a, const struct spec *requested,
                           const Orlop__AppApplyRequest *r) {
    for (size_t i = 0; i < requested->app->n_services; i++) {
        const struct spec_service *def = &requested->services[i];
        const struct service *svc = map_get(&a->services, def->def->name);
        if (svc && update_has_failed(svc) && is_candidate(a, requested, def, r) &&
            !differs_from(a->spec, def) &&
            !is_listed(r->force_recreate, r->n_force_recreate, svc->name))
            return true;
    }
    return false;
}

/* --- what the app keeps ---------------------------------------------------------------------- */

struct stage {
    struct draft draft;
    const struct app *app;
    const struct spec *requested;
    bool keeps;
};

static bool conflicts_with_new_service(const struct stage *x, const Orlop__Service *removed) {
    const struct spec *before = x->app->spec, *after = x->requested;
    for (size_t i = 0; i < after->app->n_services; i++) {
        const Orlop__Service *def = after->app->services[i];
        const struct spec_service *was = spec_find(before, def->name);
        if (was && spec_is_alike(was, &after->services[i])) continue;
        if (interim_displaces(before, removed, after, def)) return true;
    }
    return false;
}

static void keep_service(struct stage *x, const struct spec_service *was) {
    if (was->awaited || conflicts_with_new_service(x, was->def) ||
        legacy_is_added(map_get(&x->app->services, was->def->name)))
        return;
    const Orlop__Service *def = draft_put_service(&x->draft, was->def);
    if (def) draft_claim_routes(&x->draft, def);
    x->keeps = true;
}

/* A canary gets a share of every route, so it would fail on a port that it has given up. */
static void keep_routes(struct stage *x, Orlop__Service *def, const Orlop__Service *was) {
    Orlop__Service both = *def;
    both.routes =
        arena_alloc(x->draft.arena, (def->n_routes + was->n_routes + 1) * sizeof *both.routes);
    if (!both.routes) return;
    for (size_t i = 0; i < def->n_routes; i++) both.routes[i] = def->routes[i];
    for (size_t i = 0; i < was->n_routes && both.n_routes < ROUTES_OF_SERVICE_MAX; i++)
        if (!draft_find_route(def, was->routes[i]) &&
            (!def->canary || draft_routes_to_port(def, was->routes[i]->port)))
            both.routes[both.n_routes++] = was->routes[i];
    if (both.n_routes == def->n_routes ||
        route_check_service_is_routable(x->requested->app, &both, NULL) < 0)
        return;
    *def = both;
    draft_claim_routes(&x->draft, def);
    x->keeps = true;
}

static bool surplus_replicas_have_data(const struct service *svc, uint32_t replicas) {
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (t->slot > replicas && data_in_anonymous_volumes(t)) return true;
    return false;
}

/* Surplus replicas of a changed service would be updated too, and that many new replicas may not fit. */
static void keep_replicas(struct stage *x, Orlop__Service *def, const Orlop__Service *was) {
    const struct service *svc = map_get(&x->app->services, def->name);
    const struct spec_service *is = spec_find(x->requested, def->name);
    if (def->replicas >= was->replicas || def->mode != was->mode || def->autoscale ||
        was->autoscale || is->once || (was->replicas > 1 && rule_allows_one_replica(def)))
        return;
    if (differs_from(accepted_spec_of(svc), is) && !surplus_replicas_have_data(svc, def->replicas))
        return;
    def->replicas = was->replicas;
    x->keeps = true;
}

int staged_manifest(const struct app *a, const struct spec *requested,
                    const Orlop__AppApplyRequest *r, struct arena *arena, Orlop__App *ret) {
    bool has_candidate = false;
    for (size_t i = 0; !has_candidate && i < requested->app->n_services; i++)
        has_candidate = is_candidate(a, requested, &requested->services[i], r);
    if (!has_candidate) return 0;
    struct stage x = {.app = a, .requested = requested};
    draft_init(&x.draft, requested->app, arena);
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const struct spec_service *was = &a->spec->services[i];
        Orlop__Service *def = map_get(&x.draft.services, was->def->name);
        if (def) {
            keep_routes(&x, def, was->def);
            keep_replicas(&x, def, was->def);
        } else {
            keep_service(&x, was);
        }
    }
    draft_add_definitions(&x.draft, a->spec->app);
    int e = draft_finish(&x.draft, ret);
    return e < 0 ? e : x.keeps;
}

/* --- during the rollout ---------------------------------------------------------------------- */

bool legacy_is_ready_to_accept(const struct app *a) {
    if (!a->spec->requested || a->removing || *a->spec->revert_reason) return false;
    for (size_t i = 0; i < a->spec->requested->app->n_services; i++) {
        const struct spec_service *def = &a->spec->requested->services[i];
        const struct service *svc = map_get(&a->services, def->def->name);
        if (svc && (svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLING ||
                    (def->awaited && svc->legacy.spec) || legacy_is_added(svc)))
            return false;
    }
    return swaps_check_none_in_progress(a->state, a->name, NULL) == 0;
}

bool staged_survives_restore(const struct app *a, const Orlop__AppApplyRequest *r) {
    if (!a || a->removing || !a->spec->requested || !r->n_only ||
        legacy_cause(a, r) != SPEC_RESTORE)
        return false;
    const Orlop__Swap *w = snaps_find_app_swap(a->state, a->name);
    for (size_t i = 0; w && i < w->n_services; i++) {
        const struct service *svc = map_get(&a->services, w->services[i]);
        if (svc && accepted_has_candidate(svc)) return false;
    }
    return true;
}

bool staged_will_remove_service(const struct service *svc) {
    const struct spec *requested = svc->app->spec->requested;
    return requested && !spec_find(requested, svc->name);
}

/* Whether the deployment that brought the candidate of SVC requested no replicas. */
static bool is_deployed_empty(const struct service *svc) {
    const struct spec_service *def = state_def_in(svc->app->spec, svc);
    for (size_t i = 0; i < svc->app->n_history; i++) {
        const struct spec_service *before = state_def_in(svc->app->history[i], svc);
        if (!before || !spec_is_alike(before, def)) break;
        def = before;
    }
    return !def->def->replicas;
}

static bool canary_is_stopped(const struct service *svc) {
    return canary_is_undecided(svc) && !rule_active(svc) && !is_deployed_empty(svc);
}

static bool staged_is_stopped(const struct service *svc) {
    if (!svc->app->spec->requested || staged_will_remove_service(svc) ||
        svc->update.phase != ORLOP__UPDATE_PHASE__UPDATE_ROLLING)
        return false;
    const struct spec_service *def = state_def_in(svc->app->spec, svc);
    if (def->def->schedule || rule_active(svc)) return false;
    return spec_is_global(def) ? svc->n_resting > 0 : !is_deployed_empty(svc);
}

bool legacy_is_stopped(const struct service *svc) {
    return legacy_applies(svc->app) && (canary_is_stopped(svc) || staged_is_stopped(svc));
}

void staged_discard(struct spec *p) {
    spec_unref(p->requested);
    p->requested = NULL;
}

const Orlop__Service *legacy_task_definition(const struct task *t) {
    if (!t->spec->staged || t->def->def->n_routes) return t->def->def;
    const struct spec *p = t->service->app->spec;
    const struct spec_service *next = spec_find(p->requested ? p->requested : p, t->service->name);
    return next && next->def->n_routes && spec_is_alike(next, t->def) ? next->def : t->def->def;
}

bool legacy_drops_port(const struct task *t, uint32_t port) {
    if (!t->spec->staged) return false;
    const struct spec *p = t->service->app->spec;
    const struct spec_service *next = spec_find(p->requested ? p->requested : p, t->service->name);
    for (size_t i = 0; i < t->def->def->n_ports; i++)
        if (t->def->def->ports[i]->target == port) return false;
    return next && !draft_routes_to_port(next->def, port);
}
