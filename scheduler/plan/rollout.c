// SPDX-License-Identifier: Apache-2.0
/* Replaces outdated and displaced tasks, a few at a time, starting the new one first where possible.
 * not serving ................ TaskDrain once the gate is open; until then its restart policy applies
 * the same on a cordoned node  only if the new one fits elsewhere; else the update fails after a timeout
 * serving, can overlap ....... TaskCreate if parallelism, delay and gate allow; TaskDrain once the new task is
 * stable
 * serving, cannot overlap .... TaskDrain under the same conditions, so a failing update stops no further replicas
 * serving, new fits nowhere .. nothing; the update fails after a timeout
 * serving, update paused ..... nothing
 * crashing, update failed .... TaskCreate at once; TaskDrain once the new task is ready */
#include "rollout.h"

#include <errno.h>

#include "proto/base/str.h"
#include "proto/model/tenant.h"

#include "assign.h"
#include "preempt.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/release/canary.h"
#include "scheduler/state/release/rules_update.h"
#include "scheduler/state/release/trial.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/rules_move.h"

/* A wanted slot needs a new task, and not because of the update. */
static bool needs_replacement(const struct work *w) {
    for (uint32_t slot = 1; slot <= w->replicas; slot++) {
        const struct slot *x = &w->slots[slot];
        const struct task *t = x->beside ? x->beside : x->newest;
        if (!rule_desires(&w->wish, slot)) continue;
        if (!t || !t->node || rule_replaceable(t) || rule_is_replaceable_on_down_node(t) ||
            rule_must_leave_node(t))
            return true;
    }
    return false;
}

/* A dependency that fails briefly does not interrupt the trial of a new task without need. */
static bool must_block(const struct work *w, const struct update_count *c) {
    const struct service *svc = w->svc;
    return w->gate != GATE_OPEN && update_is_advancing(svc) && !svc->update.fallback &&
           !svc->held && (!c->on_trial || needs_replacement(w));
}

/* The gate does not tell that the candidate has failed, because it lets the fallback start. */
static bool may_resume(const struct work *w) {
    return w->svc->update.fallback && !trial_has_failed_candidate(w->svc) &&
           gate_check_with(&w->p->gates, w->p->s, w->svc, update_target(w->svc), NULL) == GATE_OPEN;
}

static bool set_blocked(struct work *w, bool blocked) {
    Orlop__EntryUpdateStep *e =
        plan__update(w->p, w->svc, ORLOP__UPDATE_PHASE__UPDATE_ROLLING, NULL);
    if (e) e->blocked = blocked;
    return true;
}

/* A failure rejects the whole candidate, so whatever else this plan added would be stale. */
static void change_phase(struct work *w, Orlop__UpdatePhase next, const char *no_place) {
    plan__update(w->p, w->svc, next, no_place);
    if (w->svc->trial) w->p->full = true;
}

bool plan__update_step(struct work *w) {
    const struct service *svc = w->svc;
    if (may_resume(w)) return set_blocked(w, false);
    if (!update_is_under_way(svc)) return false;

    struct update_count c;
    update_count(w->p->s, svc, w->p->now_ms, w->gate != GATE_OPEN, &c);
    if (c.wake_ms != INT64_MAX) plan__wake(w->p, c.wake_ms);
    const Orlop__UpdatePhase next = update_next(svc, &c);
    if (next == svc->update.phase) return must_block(w, &c) && set_blocked(w, true);

    /* An update completes with its release: release.c. */
    if (next == ORLOP__UPDATE_PHASE__UPDATE_DONE) return false;
    change_phase(w, next, NULL);
    return true;
}

/* Two live in the slot: one of them goes as soon as it is clear which. */
static void settle_pair(struct work *w, const struct slot *x) {
    int64_t wake_ms = INT64_MAX;
    const struct task *stays =
        rule_choose_task_to_keep(x->beside, x->newest, w->p->now_ms, &wake_ms);
    if (wake_ms != INT64_MAX) plan__wake(w->p, wake_ms);
    if (stays && !stays->node && w->gate != GATE_OPEN) return; /* it cannot take over yet */
    if (stays && !stays->node && !w->stuck && update_reverts_crashed(x->beside))
        return; /* this plan assigns it */
    /* A canary stage that waits for a dependency continues later, and still needs the accepted replica. */
    if (stays == x->newest && w->svc->update.fallback && canary_is_unproven(stays) &&
        canary_lost_old_replica(stays))
        return;
    const struct task *goes = !stays ? NULL : stays == x->newest ? x->beside : x->newest;
    if (goes && goes->node && rule_lives(goes)) plan__drain(w->p, goes);
}

/* Its successor was to begin beside it, as its node was drained, and cannot any more: that was taken back before there was a place. */
static bool is_in_the_way(const struct slot *x) {
    const struct task *t = x->newest, *old = x->beside;
    return t && old && t->want == ORLOP__WANT__WANT_RUN && rule_lives(t) && !t->node &&
           old->want == ORLOP__WANT__WANT_RUN && rule_must_stop_before_successor(old);
}

/* Its successor has ended, and no other one comes before it has left. */
static bool is_alone_again(const struct slot *x) {
    const struct task *t = x->newest;
    return rule_out(t) &&
           (!plan__was_wanted(t) || (!rule_over(t) && !rule_allows_start_first(x->beside)));
}

/* The task that has slot X to itself, if it is to be replaced, and can be. */
static const struct task *victim(const struct work *w, const struct slot *x) {
    const struct task *t = x->idle ? NULL : x->newest;
    if (t && x->beside) t = is_alone_again(x) || is_in_the_way(x) ? x->beside : NULL;
    if (!t || !rule_lives(t) || !t->node || rule_is_kept_by_paused_update(t)) return NULL;
    bool moves = rule_must_leave_node(t);
    if (!moves && rule_is_as(t, w->wish.def)) return NULL;
    /* A healthy task may still serve on a node that is not responding. */
    if (!t->node->up && (rule_healthy(t) || spec_is_global(t->def))) return NULL;
    return moves && !plan__has_room(w->p, t) ? NULL : t;
}

/* Each tenant has its own: a successor that never gets ready keeps its place for ever. */
static uint64_t mover_of(const struct task *t) {
    const char *tenant = t->service->app->owner.name;
    return str_hash(tenant, strlen(tenant));
}

static uintptr_t moves_beside(const struct plan *p, const struct task *t) {
    return (uintptr_t) index_get(&p->moving, mover_of(t));
}

static void count_move(struct plan *p, const struct task *t) {
    if (index_set(&p->moving, mover_of(t), (void *) (moves_beside(p, t) + 1)) < 0)
        p->error = -ENOMEM;
}

/* Containers that change their node just now, all over the cluster. */
static void count_moves(struct plan *p) {
    list_each (at, &p->s->nodes_changed) {
        const struct node *n = list_entry(at, struct node, changed);
        if (!n->has_moves && n->mode != ORLOP__NODE_MODE__NODE_DRAINING) continue;
        list_each (it, &n->tasks) {
            const struct task *t = list_entry(it, struct task, node_link);
            if (t->newer && rule_lives(t->service->newest[t->slot]) && rule_must_leave_node(t))
                count_move(p, t);
        }
    }
}

static void move(struct work *w, const struct task *t, const struct task *newest) {
    struct plan *p = w->p;
    if (!p->moving.n) count_moves(p);
    if (moves_beside(p, t) >= PLAN_MOVES_MAX) {
        plan__wake(p, p->now_ms + PLAN_ROOM_MS);
        return;
    }
    count_move(p, t);
    plan__elsewhere(p, t, newest);
}

/* w->away. Where new ones start first, as a rule nobody asks. */
static uint64_t *away_of(struct work *w) {
    for (uint32_t slot = 1; !w->has_away && slot <= w->replicas; slot++) {
        const struct slot *x = &w->slots[slot];
        bool counts = (x->newest && update_counts(x->newest, w->p->now_ms)) ||
                      (x->beside && update_counts(x->beside, w->p->now_ms));
        w->away += !counts && rule_desires(&w->wish, slot);
    }
    w->has_away = true;
    return &w->away;
}

/* An accepted replica that is not ready stays if the canary runs elsewhere, or if it is new and has not failed. */
static bool may_finish_starting(const struct task *t, bool has_canary) {
    return canary_keeps_old_replica(t) &&
           (has_canary || (t->generation == t->service->generation && !t->status.failures &&
                           t->status.health != ORLOP__HEALTH__HEALTH_UNHEALTHY));
}

static bool replacement_can_run(struct work *w, const struct task *t);

/* True: some are to be replaced that serve. */
static bool look_at_slots(struct work *w) {
    const bool staged = canary_is_active(w->svc), has_canary = staged && canary_count(w->svc);
    bool victims = false;
    for (uint32_t slot = 1; slot <= w->replicas; slot++) {
        struct slot *x = &w->slots[slot];
        if (staged && x->newest && canary_must_restart(x->newest)) {
            if (rule_desires(&w->wish, slot) && canary_can_be_spared(x->newest))
                plan__drain(w->p, x->newest);
            continue;
        }
        if (x->idle) continue;
        const struct task *t = victim(w, x);
        if (!rule_desires(&w->wish, slot)) continue;
        if (x->beside && rule_has_slot(x->newest)) settle_pair(w, x);
        if (t && w->gate == GATE_OPEN && update_reverts_crashed(t) &&
            plan__room(w->p, t, NULL) == ROOM_BESIDE) {
            w->doubled++;
            plan__create(w->p, w->svc, slot, x->newest);
        } else if (t && rule_is_abandoned_migration(t)) {
            plan__drain(w->p, t);
        } else if (t && rule_ready(t)) {
            x->victim = t;
        } else if (t && (rule_must_leave_node(t) ||
                         (w->gate == GATE_OPEN && !may_finish_starting(t, has_canary) &&
                          replacement_can_run(w, t)))) {
            plan__drain(w->p, t);
        }
        victims = victims || x->victim;
    }
    return victims;
}

/* Nothing more leaves that makes room, or would: until when an update waits for a place. */
static int64_t settled_ms(const struct service *svc) {
    int64_t last = svc->update.since_ms;
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (t->node && !t->node->up) continue; /* it frees no room that could be used */
        if (t->holds && (t->want != ORLOP__WANT__WANT_RUN || rule_final(t))) return INT64_MAX;
        if (t->ended_ms > last) last = t->ended_ms;
    }
    return last;
}

static void fail_update(struct work *w, const char *why) {
    struct update_count c;
    update_count(w->p->s, w->svc, w->p->now_ms, false, &c);
    update_has_no_place(w->svc, why, &c);
    Orlop__UpdatePhase next = update_next(w->svc, &c);
    if (next == ORLOP__UPDATE_PHASE__UPDATE_DONE) return;
    if (next != w->svc->update.phase) change_phase(w, next, why);
}

/* What runs stays as it is, and the update has failed, if that lasts. */
static void no_place(struct work *w, const char *why) {
    int64_t settled = update_is_under_way(w->svc) ? settled_ms(w->svc) : INT64_MAX;
    if (settled == INT64_MAX) return;
    if (w->p->now_ms < settled + PLAN_PLACE_MS) {
        plan__wake(w->p, settled + PLAN_PLACE_MS);
        return;
    }
    fail_update(w, why);
}

/* T keeps running until the node of its replacement has the new images. */
static bool has_images(struct work *w, const struct task *t) {
    struct err why = {0};
    int r = plan__check_images(w->p, t, &why);
    if (r == 0) return true;
    plan__wake(w->p, w->p->now_ms + PLAN_ROOM_MS);
    if (r == -EINPROGRESS) return false;
    if (!w->nowhere) fail_update(w, why.text);
    w->nowhere = true;
    return false;
}

/* To tell WHY, all nodes are searched: so only where there is no room without that. */
static enum room room_after(struct work *w, const struct task *t, struct err *why) {
    enum room room = plan__room(w->p, t, NULL);
    if (room == ROOM_BESIDE || room == ROOM_INSTEAD || w->nowhere) return room;
    return preempt_search_limit_reached(w->p, w->svc) ? ROOM_UNKNOWN : plan__room(w->p, t, why);
}

/* T may only be restarting, for example after a reboot. Once it is stopped, a cordoned node accepts neither it nor a
 * replacement. */
static bool replacement_can_run(struct work *w, const struct task *t) {
    struct err why = {0};
    if (t->node->mode == ORLOP__NODE_MODE__NODE_ACTIVE) return true;
    if (!t->node->up) return !data_pins_task(t, NULL);
    const enum room room = room_after(w, t, &why);
    if (room == ROOM_UNKNOWN) plan__wake(w->p, w->p->now_ms + PLAN_ROOM_MS);
    if (room == ROOM_NOWHERE && !w->nowhere) no_place(w, why.text);
    w->nowhere |= room == ROOM_NOWHERE;
    return room == ROOM_BESIDE || room == ROOM_INSTEAD;
}

/* A canary release may start more replicas than `parallelism`, but must not stop more. */
static uint64_t unavailable_limit(const struct service *svc, uint64_t budget) {
    uint32_t parallelism = canary_is_active(svc) ? update_config(svc)->parallelism : 0;
    return parallelism && parallelism < budget ? parallelism : budget;
}

/* What is to follow T, which serves, goes where there is room for it. */
static void replace(struct work *w, const struct task *t, const struct task *newest,
                    uint64_t most) {
    bool both = update_can_overlap(t, NULL);
    uint64_t most_away = unavailable_limit(w->svc, most);
    if (both ? w->doubled >= most : *away_of(w) >= most_away) return;
    struct err why = {0};
    switch (room_after(w, t, &why)) {
    case ROOM_BESIDE:
        w->doubled++;
        plan__create(w->p, w->svc, t->slot, newest);
        return;
    case ROOM_INSTEAD:
        if ((*away_of(w))++ >= most_away || !has_images(w, t)) return;
        if (both)
            plan__drain_alone(w->p, t);
        else
            plan__drain(w->p, t);
        return;
    case ROOM_NOWHERE:
        if (!w->nowhere) no_place(w, why.text);
        w->nowhere = true;
        return;
    case ROOM_UNKNOWN:
        plan__wake(w->p, w->p->now_ms + PLAN_ROOM_MS);
        return;
    }
}

static void roll_slot(struct work *w, uint32_t slot, uint64_t most, bool canary_complete) {
    const struct task *t = w->slots[slot].victim, *newest = w->slots[slot].newest;
    bool moves = rule_must_leave_node(t);
    if (moves ? !plan__has_room(w->p, t) : w->gate != GATE_OPEN)
        return; /* others may have got it */
    if (is_in_the_way(&w->slots[slot])) {
        if ((*away_of(w))++ < most) plan__drain_alone(w->p, t);
    } else if (moves && update_starts_first(t)) {
        if (w->doubled++ < most + canary_moves_old_replica(t)) move(w, t, newest);
    } else if (moves || !canary_complete || !canary_keeps_old_replica(t)) {
        replace(w, t, newest, most);
    }
}

void plan__roll(struct work *w) {
    if (!look_at_slots(w)) return;
    int64_t at = rule_next_update_step_ms(w->svc);
    if (w->p->now_ms < at) {
        plan__wake(w->p, at);
        return;
    }
    uint64_t most = update_budget(w->p->s, w->svc, w->p->now_ms, NULL);
    const bool canary_complete = canary_is_active(w->svc) && canary_count(w->svc) >= most;
    for (uint32_t slot = 1; slot <= w->replicas; slot++) {
        const struct slot *x = &w->slots[slot];
        if (!x->victim || w->p->full) continue;
        /* A second attempt in a slot ends the extra budget that the slot's failure gave. */
        const uint64_t extra = update_slot_raises_budget(w->p->s, x->newest, w->p->now_ms),
                       doubled = w->doubled;
        roll_slot(w, slot, most - extra, canary_complete);
        if (w->doubled > doubled) most -= extra;
    }
}
