// SPDX-License-Identifier: Apache-2.0
#include "quota_stopped.h"

#include "proto/base/str.h"
#include "scheduler/state/release/draft.h"
#include "scheduler/state/release/legacy.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/swap_locks.h"

/* `orlop stop` returns once the process has exited, so the quota must not wait for the node's cleanup. */
static bool may_still_run(const struct task *t) {
    return !rule_final(t) || (t->holds && t->status.state == ORLOP__TASK_STATE__ORPHANED);
}

/* As in quota_lingering.h, containers on nodes that are down do not count. */
static bool has_exited(const struct service *svc, uint32_t slot) {
    for (const struct task *t = state_newest(svc, slot); t; t = t->older)
        if (may_still_run(t) && (!t->node || t->node->up)) return false;
    return true;
}

/* A swap starts its services when it ends or is undone, without another check. */
static const Orlop__Swap *active_swap(const struct app *a) {
    const Orlop__Swap *w = snaps_find_app_swap(a->state, a->name);
    return w && !snaps_swap_is_over(w) ? w : NULL;
}

static bool all_replicas_have_ended(const struct app *a) {
    if (release_check_no_candidate(a, NULL) < 0 || active_swap(a)) return false;
    map_each (const struct service, svc, &a->services) {
        if (svc->oneoff) continue;
        const uint32_t last = rule_replicas(svc);
        if (update_is_advancing(svc)) return false;
        for (uint32_t slot = 1; slot <= last; slot++) {
            const struct task *t = state_newest(svc, slot);
            if (slots_has(&svc->resting, slot) || rule_is_gap(svc, slot)) continue;
            if (!t || !rule_over(t)) return false;
        }
    }
    return true;
}

struct quota_stopped quota_stopped_context(const struct app *a, const struct starting *starting) {
    if (!a || a->removing || a->state->rules < RULES_STOPPED_QUOTA)
        return (struct quota_stopped){0};
    if (starting && starting->app == a) return (struct quota_stopped){a, starting, false};
    return (struct quota_stopped){a, NULL, all_replicas_have_ended(a)};
}

/* A change of the replica count starts all stopped replicas of a service. */
static bool replica_count_differs(const struct spec *p, const Orlop__Service *d) {
    const struct spec_service *other = p ? spec_find(p, d->name) : NULL;
    if (!other || other->def == d) return false;
    const Orlop__Service *o = other->def;
    return o->replicas != d->replicas || o->mode != d->mode || !o->autoscale != !d->autoscale ||
           (d->autoscale && !draft_messages_equal(o->autoscale, d->autoscale));
}

static bool stays_stopped(const struct quota_stopped *q, const struct service *svc, uint32_t slot) {
    const struct starting *s = q->starting;
    const struct task *t = state_newest(svc, slot);
    if (!slots_has(&svc->resting, slot)) return q->finished && t && rule_over(t);
    return !s || !s->includes || !s->includes(s->ctx, svc, slot);
}

uint64_t quota_stopped_count_replicas(const struct quota_stopped *q, const Orlop__Service *d,
                                      uint64_t replicas) {
    const struct app *a = q->app;
    const struct service *svc = a ? map_get(&a->services, d->name) : NULL;
    if (!svc || svc->oneoff || (!svc->n_resting && !q->finished)) return 0;
    const Orlop__Swap *w = active_swap(a);
    if ((w && snaps_swap_includes_service(w, d->name)) || replica_count_differs(a->spec, d) ||
        replica_count_differs(legacy_requested(a->spec), d))
        return 0;
    const uint32_t last = rule_replicas(svc);
    uint64_t n = 0;
    for (uint32_t slot = 1; slot <= last; slot++)
        n += !rule_is_gap(svc, slot) && has_exited(svc, slot) && stays_stopped(q, svc, slot);
    /* An autoscaled service counts with its maximum, but does not scale while it is stopped. */
    if (d->autoscale && n && n == last && svc->n_resting) return replicas;
    return n < replicas ? n : replicas;
}

/* A rollback leaves stopped replicas alone. Other requests count even without `start`, as restores use them. */
bool quota_deployment_starts_replica(const void *request, const struct service *svc, uint32_t) {
    const Orlop__AppApplyRequest *r = request;
    if (r->skip_canary && !r->start) return false;
    for (size_t i = 0; i < r->n_only; i++)
        if (str_eq(r->only[i], svc->name)) return true;
    for (size_t i = 0; !r->n_only && i < r->app->n_services; i++)
        if (str_eq(r->app->services[i]->name, svc->name)) return true;
    return false;
}

bool quota_swap_starts_replica(const void *swap, const struct service *svc, uint32_t) {
    return snaps_swap_includes_service(swap, svc->name);
}
