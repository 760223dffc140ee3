// SPDX-License-Identifier: Apache-2.0
#include "release.h"

#include <errno.h>

#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"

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
    update_count(p->s, svc, p->now_ms, false, &c);
    const bool stranded = c.away && c.away >= rule_active(svc) && !update_is_stateless(svc);
    return !stranded && update_next(svc, &c) != ORLOP__UPDATE_PHASE__UPDATE_DONE;
}

static int note_dependencies(struct release *r, const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_depends_on; i++)
        if (map_set(&r->dependencies, def->depends_on[i]->service, r) < 0) return -ENOMEM;
    return 0;
}

int release_collect_status(struct plan *p, const struct app *a, struct release *ret) {
    *ret = (struct release){.idx = p->s->rules >= RULES_LAST_GOOD ? newest_multi_service_release(a)
                                                                  : 0};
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

void release_fini(struct release *r) {
    map_fini(&r->dependencies);
}

bool release_rolls_back_with_peers(const struct release *r, const struct service *svc) {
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
