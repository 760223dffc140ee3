// SPDX-License-Identifier: Apache-2.0
#include "lifecycle_container.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>

#include "apply_internal.h"
#include "scheduler/state/apps/leftovers.h"
#include "scheduler/state/data/data_unsaved.h"
#include "scheduler/state/rules_move.h"

static struct task *oldest_task(const struct service *svc, uint32_t slot) {
    struct task *t = state_newest(svc, slot);
    while (t && t->older) t = t->older;
    return t;
}

struct task *life_current_task(const struct state *s, const struct service *svc, uint32_t slot) {
    struct task *newest = rule_newest(s, svc, slot);
    if (!newest || !rule_final(newest)) return newest;
    for (struct task *t = oldest_task(svc, slot); t; t = t->newer)
        if (rule_lives(t)) return t;
    return newest;
}

/* --- stopped slots ---------------------------------------------------------------------------- */

void life_mark_stopped(struct life *l) {
    l->svc->n_resting += slots_add(&l->svc->resting, l->slot);
}

bool life_clear_stopped(struct life *l) {
    bool rested = slots_del(&l->svc->resting, l->slot);
    l->svc->n_resting -= rested;
    return rested;
}

void apply__clear_stopped(struct service *svc) {
    svc->resting = (struct slots){0};
    svc->n_resting = 0;
}

/* --- commands -------------------------------------------------------------------------------- */

int life_set_stop_timeout(struct state *s, struct task *t, bool has_timeout, uint64_t timeout_ms) {
    Orlop__TaskOrders orders = t->more->orders;
    orders.has_timeout = has_timeout;
    orders.timeout_ms = timeout_ms;
    state__touch_task(s, t);
    return task__set_orders(t, &orders);
}

int life_set_kill_flag(struct task *t) {
    Orlop__TaskOrders *orders = task__mutable_orders(t);
    if (orders) orders->kill = true;
    return orders ? 0 : -ENOMEM;
}

static int set_stop_signal(struct task *t, int32_t signal) {
    Orlop__TaskOrders *orders = task__mutable_orders(t);
    if (orders) orders->stop_signal = signal;
    return orders ? 0 : -ENOMEM;
}

int life_set_stop_timeout_and_signal(struct life *l) {
    int r = 0;
    for (struct task *t = oldest_task(l->svc, l->slot); t && !r; t = t->newer) {
        if (rule_final(t)) continue;
        r = life_set_stop_timeout(l->s, t, l->r->has_timeout, l->r->timeout_ms);
        if (!r && l->r->signal && l->s->rules >= RULES_STOP_SIGNAL)
            r = set_stop_signal(t, l->r->signal);
    }
    return r;
}

void life_emit_action(struct life *l, const char *what) {
    l->touched = true;
    state__emit(l->s, CHANGE_TASK_TOLD, l->svc->app, l->svc, l->newest, what);
}

static int stop_container(struct life *l) {
    bool rests = slots_has(&l->svc->resting, l->slot); /* a second stop may shorten the timeout */
    if (rule_over(l->newest) || (rests && rule_final(l->newest))) return 0;
    if (life_set_stop_timeout_and_signal(l) < 0) return -ENOMEM;
    life_mark_stopped(l);
    life_emit_action(l, "stopped by `orlop stop`");
    return 0;
}

void life_run_again(struct life *l) {
    l->newest->renew = true;
    l->svc->n_facts = 0;
}

int life_start_container(struct life *l) {
    bool over = rule_over(l->newest), rested = life_clear_stopped(l);
    if (!rested && !over) return 0;
    Orlop__TaskOrders orders = l->newest->more->orders;
    orders.next_client = l->r->client;
    if (task__set_orders(l->newest, &orders) < 0) return -ENOMEM;
    if (rule_final(l->newest)) life_run_again(l);
    life_emit_action(l, "started by `orlop start`");
    return 0;
}

static int restart_container(struct life *l) {
    if (rule_final(l->newest) || slots_has(&l->svc->resting, l->slot))
        return life_start_container(l);
    if (!l->newest->node || l->newest->want != ORLOP__WANT__WANT_RUN) return 0;
    if (life_set_stop_timeout_and_signal(l) < 0) return -ENOMEM;
    life_run_again(l);
    l->svc->restarted_idx = l->s->applied_idx;
    life_emit_action(l, "restarted by `orlop restart`");
    return 0;
}

static struct task *next_unended(struct task *t) {
    while (t && rule_final(t)) t = t->newer;
    return t;
}

static int kill_now(struct life *l) {
    if (rule_final(l->newest) || (!l->newest->node && l->s->rules < RULES_KILL_PENDING)) return 0;
    life_mark_stopped(l);
    life_emit_action(l, *l->newest->def->def->sandbox ? "killed, because its sandbox has ended"
                                                      : "killed by `orlop kill`");
    for (struct task *t = next_unended(oldest_task(l->svc, l->slot)), *next; t; t = next) {
        next = next_unended(t->newer); /* stopping T may delete finished tasks */
        int r = life_set_kill_flag(t);
        if (!r) r = apply__stop_task(l->s, t);
        if (r < 0) return r;
    }
    return 0;
}

bool life_is_termination_signal(int32_t signal) {
    return signal == SIGTERM || signal == SIGINT || signal == SIGQUIT;
}

static int send_signal(struct life *l) {
    struct task *t = l->newest;
    if (!l->r->signal || l->r->signal == SIGKILL) return kill_now(l);
    if (t->status.state != ORLOP__TASK_STATE__RUNNING || t->want == ORLOP__WANT__WANT_STOP)
        return 0;
    Orlop__TaskOrders *orders = task__mutable_orders(t);
    if (!orders) return -ENOMEM;
    orders->signals++;
    orders->last_signals = orders->last_signals << 8 | (uint8_t) l->r->signal;
    orders->last |= life_is_termination_signal(l->r->signal);
    state__touch_task(l->s, t);
    char what[48];
    snprintf(what, sizeof what, "signal %d by `orlop kill`", l->r->signal);
    life_emit_action(l, what);
    return 0;
}

int life_set_paused(struct life *l, bool paused) {
    struct task *t = l->newest;
    if (rule_paused(t) == paused || t->status.state != ORLOP__TASK_STATE__RUNNING ||
        t->want != ORLOP__WANT__WANT_RUN)
        return 0;
    Orlop__TaskOrders *orders = task__mutable_orders(t);
    if (!orders) return -ENOMEM;
    orders->pause_boot = paused ? t->status.boot : 0;
    orders->pause_attempt = paused ? t->status.attempt : 0;
    t->ready_ms = rule_healthy(t) ? l->s->now_ms : 0;
    state__touch_task(l->s, t);
    life_emit_action(l, paused ? "paused by `orlop pause`" : "unpaused");
    return 0;
}

static int remove_ended(struct life *l) {
    bool left = leftovers_may_forget(l->newest) && slots_has(&l->svc->resting, l->slot);
    if (!rule_final(l->newest) && !left) return 0;
    for (struct task *t = oldest_task(l->svc, l->slot); t; t = t->newer) {
        t->forget = true;
        if (l->r->volumes) unsaved__release(t, UNSAVED_ALL);
    }
    life_mark_stopped(l);
    life_emit_action(l, "removed by `orlop rm`");
    return 0;
}

int life_apply_command(struct life *l) {
    switch (l->r->verb) {
    case ORLOP__LIFE_VERB__LIFE_STOP:
        return stop_container(l);
    case ORLOP__LIFE_VERB__LIFE_START:
        return life_start_container(l);
    case ORLOP__LIFE_VERB__LIFE_RESTART:
        return restart_container(l);
    case ORLOP__LIFE_VERB__LIFE_KILL:
        return send_signal(l);
    case ORLOP__LIFE_VERB__LIFE_PAUSE:
    case ORLOP__LIFE_VERB__LIFE_UNPAUSE:
        return life_set_paused(l, l->r->verb == ORLOP__LIFE_VERB__LIFE_PAUSE);
    case ORLOP__LIFE_VERB__LIFE_REMOVE:
        return remove_ended(l);
    case ORLOP__LIFE_VERB__LIFE_RENAME: /* apply__rename */
    case ORLOP__LIFE_VERB__LIFE_UNSET:
    case _ORLOP__LIFE_VERB_IS_INT_SIZE:
        break;
    }
    return 0;
}

void life_mark_changed(struct state *s, struct service *svc) {
    state__bump(&svc->mod, &svc->mod_before, s->applied_idx);
    state__touch_service(s, svc);
}
