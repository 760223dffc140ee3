// SPDX-License-Identifier: Apache-2.0
#include "canary.h"

#include <errno.h>

#include "draft.h"
#include "network_change.h"
#include "proto/base/str.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/rules_move.h"

const Orlop__Canary *canary_config(const struct service *svc) {
    if (!svc->app->spec->has_routes || !state_version_at_least(svc, RULES_CANARY)) return NULL;
    const struct spec_service *newest = state_def_in(state_newest_spec(svc), svc);
    return newest && newest->def->n_routes ? newest->def->canary : NULL;
}

static bool awaits_promotion(const struct service *svc) {
    return svc->update.good && !svc->update.promoted && canary_config(svc);
}

bool canary_is_undecided(const struct service *svc) {
    return awaits_promotion(svc) && svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLING &&
           state_spec_of(svc) == state_newest_spec(svc);
}

bool canary_is_active(const struct service *svc) {
    return canary_is_undecided(svc) && !network_change_separates(svc);
}

bool canary_is_unproven(const struct task *t) {
    const struct service *svc = t->service;
    return awaits_promotion(svc) && !spec_is_alike(state_def_in(svc->update.good, svc), t->def) &&
           !network_change_separates(svc);
}

bool canary_is_superseded(const struct task *t) {
    const struct service *svc = t->service;
    if (!t->def->def->canary || !svc->update.good) return false;
    const struct spec_service *good = state_def_in(svc->update.good, svc),
                              *wanted = rule_wanted(svc);
    return good && wanted && !spec_is_alike(good, t->def) && !spec_is_alike(wanted, t->def) &&
           !network_change_separates(svc);
}

void canary_skip(struct app *a) {
    map_each (struct service, svc, &a->services)
        if (svc->restarted_idx == a->state->applied_idx && awaits_promotion(svc))
            svc->update.promoted = true;
}

uint32_t canary_wanted_replicas(const struct service *svc) {
    return (uint32_t) (((uint64_t) rule_active(svc) * canary_config(svc)->percent + 99) / 100);
}

uint32_t canary_count(const struct service *svc) {
    const struct wish wish = rule_desired(svc);
    uint32_t n = 0;
    for (uint32_t slot = 1; slot < svc->n_slots; slot++) {
        const struct task *t = svc->newest[slot];
        n += t && rule_lives(t) && (!t->node || t->node->up) && rule_is_as(t, wish.def) &&
             rule_desires(&wish, slot);
    }
    return n;
}

bool canary_keeps_old_replica(const struct task *t) {
    const struct service *svc = t->service;
    return canary_is_active(svc) && !t->renew && t->generation >= svc->update.good_from &&
           !canary_is_unproven(t) && !rule_current(t);
}

/* The accepted replica that runs, or ran, beside the canary T. NULL: T started alone in its slot. */
static const struct task *accepted_replica_in_slot(const struct task *t) {
    const struct task *old = t->older;
    while (old && canary_is_unproven(old)) old = old->older;
    return old && (!rule_final(old) || old->ended_ms > t->created_ms) ? old : NULL;
}

bool canary_lost_old_replica(const struct task *t) {
    const struct task *old = accepted_replica_in_slot(t);
    return old && old->want == ORLOP__WANT__WANT_RUN &&
           (rule_replaceable(old) || rule_is_replaceable_on_down_node(old));
}

bool canary_moves_old_replica(const struct task *t) {
    return rule_lives(t) && rule_must_leave_node(t) && canary_keeps_old_replica(t);
}

bool canary_must_restart(const struct task *t) {
    if (!rule_lives(t) || !t->node || !t->node->up) return false;
    if (!canary_is_active(t->service) || !canary_is_unproven(t)) return false;

    const struct task *old = accepted_replica_in_slot(t);
    return canary_lost_old_replica(t) || (old && canary_moves_old_replica(old));
}

bool canary_can_be_spared(const struct task *t) {
    const struct wish wish = rule_desired(t->service);
    struct slots seen = {0};
    uint32_t ready = 0;
    list_each_entry (const struct task, o, &t->service->tasks, service_link)
        ready +=
            o != t && rule_ready(o) && rule_desires(&wish, o->slot) && slots_add(&seen, o->slot);
    return !rule_ready(t) || ready + canary_wanted_replicas(t->service) >= rule_active(t->service);
}

bool canary_slot_needs_old_version(const struct service *svc, uint32_t slot) {
    if (!canary_is_active(svc)) return false;
    const struct spec_service *accepted = state_def_in(svc->update.good, svc);
    if (accepted->def->mode != rule_wanted(svc)->def->mode ||
        (slot > 1 && rule_allows_one_replica(accepted->def)))
        return false;
    const struct task *last = state_newest(svc, slot), *live = rule_beside(svc, slot, NULL);
    if (live) return rule_is_replaceable_on_down_node(live) || rule_must_leave_node(live);
    if (last && last->want == ORLOP__WANT__WANT_STOP && canary_is_unproven(last) &&
        accepted_replica_in_slot(last))
        return true;
    /* The canary takes the place of a replica that was stopped for it, or that has failed. */
    return !last || rule_went_with_node(last) || canary_count(svc) >= canary_wanted_replicas(svc);
}

bool canary_is_bypassed(const struct spec *before, const struct spec *after, const char *service,
                        struct err *warning) {
    const struct spec_service *def = spec_find(after, service);
    if (!def || !def->def->canary) return false;
    for (size_t i = 0; i < before->app->n_services; i++) {
        const Orlop__Service *was = before->app->services[i];
        if (str_eq(was->name, service) || !draft_services_share_route(was, def->def)) continue;
        err_say(warning, -ENOTSUP,
                "no canary for the route that %s takes over from %s: all requests move at once",
                service, was->name);
        return true;
    }
    return false;
}
