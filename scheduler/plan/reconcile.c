// SPDX-License-Identifier: Apache-2.0
/* Reconciles each service's tasks with its desired replicas.
 * network too small .......... NetworkGrow (grow.c); the rest waits for the next plan
 * slot empty ................. TaskCreate; many slots and gate open: TasksMake, which also assigns
 * PENDING, gate open ......... TaskAssign (assign.c); no capacity but a priority: TaskClaim (preempt.c)
 * node down .................. TaskCreate once another node has capacity, unless the task is pinned
 * outdated ................... rolling update (rollout.c)
 * draining ................... TaskStop once all nodes have acknowledged, or after 2 s
 * ended, lost or rejected .... TaskCreate after the back-off, unless the exit is final
 * surplus, removed, stopped .. TaskDrain, highest slot first; services in reverse depends_on order */
#include <errno.h>

#include "assign.h"
#include "grow.h"
#include "preempt.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "release.h"
#include "rollout.h"
#include "scheduler/state/apps/leftovers.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/prefetch.h"
#include "scheduler/state/release/canary.h"
#include "scheduler/state/release/rules_update.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/rules_move.h"
#include "scheduler/state/swap_locks.h"

static bool on_down_node(const struct task *t) {
    return t->node && !t->node->up;
}

/* --- leaving --------------------------------------------------------------------------------- */

/* Requests may still come to T. Its own node knows by itself when it has stopped; others may not have
 * heard yet that it does not run just now. */
static bool may_serve(const struct plan *p, const struct task *t) {
    return t->status.state == ORLOP__TASK_STATE__RUNNING ||
           (t->status.attempt && map_len(&p->s->nodes) > 1);
}

static void finish_drain(struct plan *p, const struct task *t) {
    bool seen = p->acked_idx >= t->drain_idx;
    bool late = p->now_ms >= t->drain_ms + PLAN_DRAIN_MS;
    bool served = may_serve(p, t);
    if (seen || late || !served || on_down_node(t))
        plan__stop(p, t, !seen && served);
    else
        plan__wake(p, t->drain_ms + PLAN_DRAIN_MS);
}

static void let_go(struct plan *p, const struct task *t) {
    if (t->want == ORLOP__WANT__WANT_STOP) return;
    if (rule_final(t)) {
        if (t->holds) plan__stop(p, t, false);
    } else if (t->want == ORLOP__WANT__WANT_DRAIN) {
        finish_drain(p, t);
    } else if (!t->node || on_down_node(t)) {
        plan__stop(p, t, false);
    } else {
        plan__drain(p, t);
    }
}

/* --- the slots that are wanted --------------------------------------------------------------- */

/* An older task that still lives has the slot: it stays, or its update goes on with it. */
static bool has_successor(const struct slot *x) {
    return x->beside && (rule_settled(x->beside) || !plan__was_wanted(x->newest));
}

static void ended(struct work *w, const struct slot *x) {
    const struct task *t = x->newest;
    if (rule_over(t)) return;
    if (has_successor(x) || (x->beside && !rule_allows_start_first(x->beside)))
        return; /* rollout.c */
    int64_t at = t->ended_ms + rule_backoff_ms(t);
    if (w->p->now_ms < at)
        plan__wake(w->p, at);
    else if (!x->beside || w->doubled++ < update_budget(w->p->s, w->svc, w->p->s->now_ms, t))
        plan__create(w->p, w->svc, t->slot, t);
}

/* The one before T in its slot left its node, or is about to, and not because of itself; and the slot has run. */
static bool goes_on_elsewhere(const struct task *t) {
    const struct task *before = t->older;
    bool has_run = false;
    for (const struct task *o = before; o; o = o->older) has_run |= rule_started(o);
    for (const struct task *o = before; o && o->want == ORLOP__WANT__WANT_STOP; o = o->older)
        if (o->older && o->older->status.state == ORLOP__TASK_STATE__ORPHANED &&
            o->older->ended_ms >= t->created_ms)
            return has_run; /* those between were updates that failed */
    return has_run &&
           (before->status.state == ORLOP__TASK_STATE__ORPHANED || rule_must_leave_node(before));
}

/* What has run waits for its dependencies, but not for ever: they may be on a node that is down. */
static bool waits_no_longer(const struct work *w, const struct task *t) {
    if (!w->gate_passed || !goes_on_elsewhere(t)) return false;
    if (w->p->now_ms >= t->created_ms + PLAN_DEPENDS_MS) return true;
    plan__wake(w->p, t->created_ms + PLAN_DEPENDS_MS);
    return false;
}

/* A task of the accepted definition is placed during a canary stage, unless the replica that it was to replace stays. */
static bool is_wanted(const struct work *w, const struct task *t) {
    const struct slot *x = &w->slots[t->slot];
    if (rule_current(t)) return !rule_move_cancelled(t);
    return canary_keeps_old_replica(t) &&
           (!x->beside || rule_is_replaceable_on_down_node(x->beside) ||
            rule_must_leave_node(x->beside));
}

static void pending(struct work *w, const struct task *t) {
    const struct node *joined; /* each slot waits for its own */
    if (!is_wanted(w, t))
        plan__stop(w->p, t, false);
    else if ((w->gate == GATE_OPEN || waits_no_longer(w, t)) && !w->slots[t->slot].held &&
             (!w->stuck || t->more->preemption) && rule_joined_node(t, &joined, NULL) == 0)
        w->stuck |= !plan__assign(w->p, t);
    else
        preempt_drop_claim(w->p, t);
}

static void one_slot(struct work *w, uint32_t slot) {
    const struct slot *x = &w->slots[slot];
    if (x->idle || x->made || !rule_desires(&w->wish, slot)) return;
    const struct task *t = x->newest, *kept = x->beside ? rule_find_abandoned_older_task(t) : NULL;
    if (!t)
        plan__create(w->p, w->svc, slot, NULL);
    else if (kept)
        plan__elsewhere(w->p, kept, t);
    else if (rule_out(t))
        ended(w, x);
    else if (t->want == ORLOP__WANT__WANT_DRAIN)
        finish_drain(w->p, t);
    else if (t->want == ORLOP__WANT__WANT_RUN && !t->node)
        pending(w, t);
    else if (rule_is_replaceable_on_down_node(t) && !(x->beside && rule_settled(x->beside)))
        plan__elsewhere(w->p, t, t);
}

/* Who is pending has waited longer, and comes first. */
static void fill_many(struct work *w) {
    if (w->replicas < PLAN_MANY_MIN || w->gate != GATE_OPEN || canary_is_active(w->svc)) return;
    auto_free uint32_t *empty = mem_array(w->replicas, sizeof *empty);
    size_t n = 0;
    if (!empty) w->p->error = -ENOMEM;
    for (uint32_t slot = 1; empty && slot <= w->replicas; slot++) {
        const struct task *t = w->slots[slot].newest;
        if (t && !w->slots[slot].idle && !t->node && rule_lives(t)) return;
        if (!t && rule_desires(&w->wish, slot)) empty[n++] = slot;
    }
    size_t made = n < PLAN_MANY_MIN ? 0 : plan__make(w->p, w->svc, empty, n);
    for (size_t i = 0; i < made; i++) w->slots[empty[i]].made = true;
}

/* --- one service ----------------------------------------------------------------------------- */

static void survey_slot(struct work *w, struct slot *x, const struct task *newest) {
    x->newest = newest;
    for (const struct task *t = newest->older; t; t = t->older) {
        x->held = x->held || rule_must_stop_before_successor(t);
        if (!x->beside && rule_lives(t)) x->beside = t;
        x->older_drain |= t->want == ORLOP__WANT__WANT_DRAIN;
    }
    x->idle = !x->beside && rule_lives(newest) && newest->node && newest->node->up &&
              rule_is_as(newest, w->wish.def) && !rule_must_leave_node(newest);
    w->doubled += x->beside && rule_lives(newest) && newest->slot <= w->replicas;
    /* No event tells when its anonymous volumes stop pinning it. */
    const struct task *t = x->beside ? x->beside : newest;
    if (data_in_anonymous_volumes(t) && rule_lives(t) &&
        t->node->mode == ORLOP__NODE_MODE__NODE_DRAINING)
        plan__wake(w->p, w->p->now_ms + PLAN_ROOM_MS);
}

enum { AHEAD = 32 };

static void expect_task(const struct task *t) {
    if (!t) return;
    expect(&t->service);
    expect(&t->status.state);
}

/* Most of its time is waiting for memory. Such waits overlap when they follow each other at once: so the tasks of the next slots are
 * asked for together, then what they lead to. */
static void expect_slots(const struct service *svc, uint32_t first) {
    uint32_t end = first + AHEAD < svc->n_slots ? first + AHEAD : svc->n_slots;
    for (uint32_t slot = first; slot < end; slot++) expect_task(svc->newest[slot]);
    for (uint32_t slot = first; slot < end; slot++) {
        const struct task *t = svc->newest[slot];
        if (!t) continue;
        if (t->node) expect(&t->node->up);
        if (update_is_under_way(svc)) expect(&t->more);
        expect_task(t->older);
    }
}

static int survey(struct work *w) {
    w->last_slot = w->replicas;
    for (uint32_t slot = w->replicas + 1; slot < w->svc->n_slots; slot++)
        if (state_newest(w->svc, slot)) w->last_slot = slot;
    w->slots = mem_array((size_t) w->last_slot + 1, sizeof *w->slots);
    if (!w->slots) return -ENOMEM;
    for (uint32_t slot = 0; slot <= w->last_slot; slot++) {
        const struct task *t = state_newest(w->svc, slot);
        if (slot % AHEAD == 0) expect_slots(w->svc, slot);
        if (t) survey_slot(w, &w->slots[slot], t);
    }
    return 0;
}

/* Those that have a newer one in their slot already; the newest ones are looked at by slot. */
static void finish_older(struct work *w) {
    for (uint32_t slot = 0; slot <= w->last_slot; slot++) {
        const struct slot *x = &w->slots[slot];
        for (const struct task *t = x->older_drain ? x->newest->older : NULL; t; t = t->older)
            if (t->want == ORLOP__WANT__WANT_DRAIN && !rule_final(t)) finish_drain(w->p, t);
    }
}

static void look(struct work *w, bool may_leave) {
    const struct spec_service *wanted = rule_wanted(w->svc);
    if (wanted) w->gate = gate_check_with(&w->p->gates, w->p->s, w->svc, wanted, NULL);
    if (wanted && plan__update_step(w)) return; /* the rest follows from what that changes */
    w->gate_passed = w->gate == GATE_OPEN || gate_was_passed(w->svc);
    finish_older(w);
    for (uint32_t slot = w->last_slot; slot > 0; slot--) {
        const struct slot *x = &w->slots[slot];
        if (!x->newest || rule_desires(&w->wish, slot)) continue;
        if (may_leave) let_go(w->p, x->newest);
        if (x->beside && may_leave) let_go(w->p, x->beside);
    }
    fill_many(w);
    if (w->p->full) return; /* the next plan follows at once */
    for (uint32_t slot = 1; slot <= w->replicas; slot++) one_slot(w, slot);
    plan__roll(w);
}

static int service(struct plan *p, const struct service *svc, bool may_leave) {
    struct work w = {.p = p,
                     .svc = svc,
                     .wish = rule_desired(svc),
                     .replicas = rule_replicas(svc),
                     .gate = GATE_OPEN};
    int r = survey(&w);
    if (!r) look(&w, may_leave);
    mem_free(w.slots);
    return r < 0 ? r : p->error;
}

/* `run --rm`, also when nobody waits for its end. */
static void remove_ended(struct plan *p, const struct service *svc) {
    const struct spec_service *def = rule_wanted(svc);
    if (!def || !def->def->oneoff || !def->def->oneoff->remove || !rule_oneoff_over(svc)) return;
    const struct task *t = list_entry(svc->tasks.prev, struct task, service_link);
    int64_t at = t->ended_ms + (def->def->oneoff->attached ? PLAN_ONEOFF_MS : 0);
    if (p->now_ms >= at)
        plan__remove_oneoff(p, svc);
    else
        plan__wake(p, at);
}

/* App.remove_ended. One that was made and never started stays, though a copy into it may have given it a node. */
static void remove_ended_app(struct plan *p, const struct app *a) {
    int64_t at = 0;
    void *value;
    if (swaps_check_removal(p->s, a->name, NULL) < 0) return;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);) {
        const struct service *svc = value;
        if (list_empty(&svc->tasks)) return;
        const struct task *t = list_entry(svc->tasks.prev, struct task, service_link);
        bool tried = t->node && (t->assigned_idx || rule_started(t));
        if (!rule_final(t) || !tried || !(rule_over(t) || svc->n_resting)) return;
        if (t->ended_ms + PLAN_ENDED_MS > at) at = t->ended_ms + PLAN_ENDED_MS;
    }
    if (p->now_ms >= at)
        plan__remove_app(p, a);
    else
        plan__wake(p, at);
}

/* --- the app --------------------------------------------------------------------------------- */

static bool leaving(const struct service *svc) {
    return svc->removed || svc->app->removing || svc->n_resting || svc->held;
}

/* Something of it that is to leave has not left. */
static bool lives(const struct service *svc) {
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (!rule_final(t) && t->node && !on_down_node(t) && !rule_wants(svc, t->slot)) return true;
    }
    return false;
}

static int mark_dependencies(const struct service *svc, struct map *needed) {
    const struct spec_service *def = spec_find(state_spec_of(svc), svc->name);
    if (!def && !list_empty(&svc->tasks)) /* removed: what its newest task says */
        def = list_entry(svc->tasks.prev, struct task, service_link)->def;
    for (size_t i = 0; def && i < def->def->n_depends_on; i++) {
        struct service *d = map_get(&svc->app->services, def->def->depends_on[i]->service);
        if (d && !map_get(needed, d->name) && map_set(needed, d->name, d) < 0) return -ENOMEM;
    }
    return 0;
}

/* Some that are to leave wait for none. No revision has a circle, but a one-off or an update that went back has another one. */
static bool has_first(const struct app *a, const struct map *needed) {
    const char *name;
    void *svc;
    for (size_t i = 0; map_next(&a->services, &i, &name, &svc);)
        if (leaving(svc) && !map_get(needed, name) && lives(svc)) return true;
    return false;
}

/* Services on which one that leaves too, and still lives, depends, be it through others: they wait
 * for it. Each wait ends with that one's grace period; a node that is down is not waited for. */
static int mark_needed(const struct app *a, struct map *needed) {
    void *svc;
    int r = 0;
    for (size_t i = 0; !r && map_next(&a->services, &i, NULL, &svc);)
        if (leaving(svc) && lives(svc)) r = mark_dependencies(svc, needed);
    /* The map is its own queue: it keeps the order, and nothing is deleted. */
    for (size_t i = 0; !r && map_next(needed, &i, NULL, &svc);)
        if (leaving(svc)) r = mark_dependencies(svc, needed);
    if (map_len(needed) && !has_first(a, needed)) map_fini(needed);
    return r;
}

/* In a large app these come first, and as a rule fill the plan: so the tasks of the others are not looked at for each one. */
static bool is_being_filled(const struct service *svc) {
    if (svc->app->n_tasks < PLAN_MANY_MAX) return false;
    uint32_t replicas = rule_replicas(svc);
    return replicas >= PLAN_MANY_MIN && !state_newest(svc, replicas);
}

static int services(struct plan *p, const struct app *a, const struct map *needed, bool filled) {
    void *value;
    int r = 0;
    for (size_t i = 0; !r && !p->full && map_next(&a->services, &i, NULL, &value);) {
        const struct service *svc = value;
        if (is_being_filled(svc) != filled) continue;
        r = service(p, svc, !leaving(svc) || !map_get(needed, svc->name));
        if (svc->oneoff) remove_ended(p, svc);
    }
    return r;
}

int plan_app(struct plan *p, const struct app *a) {
    if (plan__release_step(p, a)) return p->error;

    struct map needed = {0};
    plan__grow_networks(p, a);
    if (p->full) return p->error;
    int r = mark_needed(a, &needed);
    p->looked += a->n_tasks;
    p->preempting.found = p->preempting.in_vain = p->preempting.all = 0;
    if (!r) r = services(p, a, &needed, true);
    if (!r) r = services(p, a, &needed, false);
    map_fini(&needed);
    if (!r && a->spec->app->remove_ended && !a->removing) remove_ended_app(p, a);
    if (!r && leftovers_allow_delete(a)) plan__delete_app(p, a);
    return r < 0 ? r : p->error;
}
