// SPDX-License-Identifier: Apache-2.0
#include "added.h"

#include <errno.h>
#include <stdio.h>

#include "draft.h"
#include "proto/base/str.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/rules.h"

enum { PORT_POLL_MS = 1000 };

static const struct spec *requested_of(const struct spec *p) {
    return p->requested ? p->requested : p;
}

static bool is_long_running(const struct spec_service *def) {
    return def && !def->once && !def->awaited && !def->def->schedule;
}

static bool shares_route(const Orlop__Service *a, const Orlop__Service *b) {
    for (size_t i = 0; i < a->n_routes; i++)
        if (draft_find_route(b, a->routes[i])) return true;
    return false;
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
        replaces = replaces || ((removed || shares_route(was, def->def)) &&
                                (svc->update.good || update_has_served(svc, before)));
    }
    return replaces;
}

bool added_service_is_unaccepted(const struct service *svc) {
    return svc->acceptance.spec && is_long_running(rule_wanted(svc));
}

bool added_service_is_on_probation(const struct service *svc) {
    return added_service_is_unaccepted(svc) && rule_active(svc);
}

bool added_service_delays_jobs(const struct service *svc) {
    if (!added_service_is_unaccepted(svc)) return false;
    void *value;
    for (size_t i = 0; map_next(&svc->app->services, &i, NULL, &value);) {
        const struct service *other = value;
        const struct spec_service *was = spec_find(svc->acceptance.spec, other->name);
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
        if (shares_route(before->app->services[i], def) ||
            draft_services_collide(before->app->services[i], def))
            return true;
    return false;
}

bool added_service_survives_revert(const struct service *svc) {
    if (!added_service_is_unaccepted(svc) ||
        takes_over_route_or_port(svc->acceptance.spec, rule_wanted(svc)->def))
        return false;
    const bool stateful = !update_is_stateless(svc);
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (data_in_task(t) || (stateful && rule_healthy(t) && !t->status.failures)) return true;
    }
    return false;
}

static bool is_closed(const struct task *t, uint32_t port) {
    for (size_t i = 0; i < t->status.n_silent_ports; i++)
        if (t->more->silent_ports[i] == port) return true;
    return false;
}

/* Some ports may be unused, such as one for a debugger. */
static bool listens_nowhere(const struct task *t, const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_routes; i++)
        if (!is_closed(t, def->routes[i]->port)) return false;
    for (size_t i = 0; i < def->n_ports; i++)
        if (!is_closed(t, def->ports[i]->target)) return false;
    return rule_ready(t);
}

static void wait_for_port(const struct task *t, int64_t now_ms, struct update_count *c) {
    char name[STATE_NAME_MAX];
    if (now_ms + PORT_POLL_MS < c->wake_ms) c->wake_ms = now_ms + PORT_POLL_MS;
    if (now_ms < t->ready_ms + UPDATE_SILENT_MS) return;
    c->failed++;
    snprintf(c->reason, sizeof c->reason, "nothing listens on port %u of %s",
             t->more->silent_ports[0], state_task_name(t, name));
}

Orlop__UpdatePhase added_service_rollout_phase(const struct service *svc, int64_t now_ms,
                                               bool waits, struct update_count *ret) {
    const struct wish wish = rule_desired(svc);
    const struct spec_service *def = spec_find(requested_of(svc->app->spec), svc->name);
    const bool has_clients = def && takes_over_route_or_port(svc->acceptance.spec, def->def);
    *ret = (struct update_count){.wake_ms = INT64_MAX};
    for (uint32_t slot = 1; slot < svc->n_slots && !ret->failed; slot++) {
        const struct task *t = svc->newest[slot];
        if (!t || !rule_desires(&wish, slot) || t->want != ORLOP__WANT__WANT_RUN ||
            !rule_current(t))
            continue;
        if (has_clients && listens_nowhere(t, def->def))
            wait_for_port(t, now_ms, ret);
        else if (update_is_stable(t, now_ms, &ret->wake_ms) || (!has_clients && rule_exited_ok(t)))
            ret->standing++;
        else
            update_count_failure(t, now_ms, waits, ret);
    }
    if (ret->failed) return ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK;
    const bool stopped = !ret->standing;
    return stopped || ret->standing < rule_active(svc) ? ORLOP__UPDATE_PHASE__UPDATE_ROLLING
                                                       : ORLOP__UPDATE_PHASE__UPDATE_DONE;
}

bool added_service_skips_canary(const struct spec *before, const struct spec *after,
                                const char *service, struct err *warning) {
    const struct spec_service *def = spec_find(requested_of(after), service);
    if (!def || !def->def->canary) return false;
    for (size_t i = 0; i < before->app->n_services; i++) {
        const Orlop__Service *was = before->app->services[i];
        if (str_eq(was->name, service) || !shares_route(was, def->def)) continue;
        err_say(warning, -ENOTSUP,
                "no canary for the route that %s takes over from %s: all requests move at once",
                service, was->name);
        return true;
    }
    return false;
}
