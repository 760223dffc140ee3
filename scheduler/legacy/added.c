// SPDX-License-Identifier: Apache-2.0
#include "added.h"
#include "update.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/str.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/release/draft.h"
#include "scheduler/state/rules.h"

static const struct spec *requested_of(const struct spec *p) {
    return p->requested ? p->requested : p;
}

static bool is_long_running(const struct spec_service *def) {
    return def && !def->once && !def->awaited && !def->def->schedule;
}

bool added_service_needs_probation(const struct app *a, const struct spec *before,
                                   const struct spec *after, const struct spec_service *def) {
    const char *name = def->def->name;
    after = requested_of(after);
    def = spec_find(after, name);
    if (!is_long_running(def) || !def->def->replicas || spec_find(before, name)) return false;
    bool replaces = false;
    for (size_t i = 0; i < before->app->n_services; i++) {
        const Orlop__Service *was = before->app->services[i];
        const struct service *svc = map_get(&a->services, was->name);
        const bool removed = !spec_find(after, was->name);
        if (!svc || !is_long_running(&before->services[i])) continue;
        /* A revert would start the old service on files that the new one still has open. */
        if (removed && draft_takes_over_writable_mount(before, was, after, name)) return false;
        replaces = replaces || ((removed || draft_services_share_route(was, def->def)) &&
                                (svc->update.good || legacy_update_has_served(svc, before)));
    }
    return replaces;
}

bool legacy_is_added(const struct service *svc) {
    return svc->legacy.spec && is_long_running(rule_wanted(svc));
}

bool added_service_delays_jobs(const struct service *svc) {
    if (!legacy_is_added(svc)) return false;
    map_each (const struct service, other, &svc->app->services) {
        const struct spec_service *was = spec_find(svc->legacy.spec, other->name);
        const struct spec_service *is = rule_wanted(other);
        if (was && is_long_running(is) && !spec_is_alike(was, is) && !other->update.phase &&
            update_is_stateless(other))
            return false;
    }
    return true;
}

/* Whether DEF gets a route, port or address that clients already use. */
static bool takes_over_route_or_port(const struct spec *before, const Orlop__Service *def) {
    for (size_t i = 0; (def->n_routes || def->n_ports) && i < before->app->n_services; i++)
        if (draft_services_share_route(before->app->services[i], def) ||
            draft_services_collide(before->app->services[i], def))
            return true;
    return false;
}

bool added_service_survives_revert(const struct service *svc) {
    if (!legacy_is_added(svc) || takes_over_route_or_port(svc->legacy.spec, rule_wanted(svc)->def))
        return false;
    const bool stateful = !update_is_stateless(svc);
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (data_in_task(t) || (stateful && rule_healthy(t) && !t->status.failures)) return true;
    return false;
}

Orlop__UpdatePhase added_service_rollout_phase(const struct service *svc, int64_t now_ms,
                                               bool waits, struct update_count *ret) {
    const struct wish wish = rule_desired(svc);
    const struct spec_service *def = spec_find(requested_of(svc->app->spec), svc->name);
    const bool has_clients = def && takes_over_route_or_port(svc->legacy.spec, def->def);
    *ret = (struct update_count){.wake_ms = INT64_MAX};
    for (uint32_t slot = 1; slot < svc->n_slots && !ret->failed; slot++) {
        const struct task *t = svc->newest[slot];
        if (!t || !rule_desires(&wish, slot) || t->want != ORLOP__WANT__WANT_RUN ||
            !rule_current(t))
            continue;
        if (has_clients && update_listens_nowhere(t, def->def))
            update_wait_for_port(t, now_ms, ret);
        else if (legacy_update_is_stable(t, now_ms, &ret->wake_ms) ||
                 (!has_clients && rule_exited_ok(t)))
            ret->standing++;
        else
            legacy_update_count_failure(t, now_ms, waits, ret);
    }
    if (ret->failed) return ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK;
    const bool stopped = !ret->standing;
    return stopped || ret->standing < rule_active(svc) ? ORLOP__UPDATE_PHASE__UPDATE_ROLLING
                                                       : ORLOP__UPDATE_PHASE__UPDATE_DONE;
}
