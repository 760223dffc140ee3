// SPDX-License-Identifier: Apache-2.0
/* Derives a task's initial state from the store and the keeper's list. */
#include "agent/reconcile/internal.h"

static void restore_finished_task(struct rec *r, struct task *t) {
    const Orlop__TaskStatus *e = t->st->end;
    t->boot = e->boot;
    t->attempt = e->attempt;
    t->end = e->state;
    t->run.exited = true;
    t->run.exit_known = e->exit_known;
    t->run.exit_code = e->exit_code;
    t->run.signal = e->signal;
    t->run.oom = e->oom;
    t->run.started_unix_ms = e->started_unix_ms;
    t->run.ended_unix_ms = e->ended_unix_ms;
    t->restarts = e->restarts;
    rec__set_reason(t, "%s", e->reason);
    t->dirty = e->gone ? 0 : e->attempt;
    /* The previous attempt may need cleanup too: its interfaces remain while another container
     * shares its network namespace. */
    t->dirty_too = t->dirty ? t->dirty - 1 : 0;
    rec__set_task_state(r, t, e->gone ? TASK_GONE : TASK_FINAL, "stored");
}

static void restore_task_after_reboot(struct rec *r, struct task *t) {
    t->restarts = t->st->last.restarts + (t->st->last.boot != 0);
    if (!task_must_stop(t) && rec__never_again(t)) {
        t->attempt = 0;
        rec__set_reason(t, "stopped by a reboot, exit code unknown");
        rec__set_final_result(r, t, ORLOP__TASK_STATE__FAILED, TASK_SAVING);
        return;
    }
    t->attempt = 1;
    t->was_healthy = t->st->last.health == ORLOP__HEALTH__HEALTH_HEALTHY;
    rec__set_reason(t, "restarting after a reboot");
    rec__set_task_state(r, t, TASK_WAITING, "reboot");
}

static void restore_current_attempt(struct rec *r, struct task *t, const struct rec_entry *e) {
    const struct astore_attempt *last = &t->st->last;
    bool noted = last->boot == r->in.boot;
    t->attempt = noted ? last->attempt : 0;
    if (e && e->attempt > t->attempt) t->attempt = e->attempt;
    t->restarts = last->restarts;
    t->failures = last->failures;
    t->dirty = t->attempt;
    t->run.halted = noted && last->halted && t->attempt == last->attempt;
    if (t->run.halted && (!e || e->ended)) {
        t->was_healthy = last->health == ORLOP__HEALTH__HEALTH_HEALTHY;
        rec__record_exit_status(t, e);
        rec__handle_node_shutdown_exit(r, t);
    } else if (e && e->attempt == t->attempt) {
        t->run.health = noted ? last->health : ORLOP__HEALTH__HEALTH_NONE;
        t->signals = noted ? last->signals : t->st->orders.signals;
        t->run.freezing = noted && last->frozen && last->attempt == t->attempt;
        rec__handle_container_start(r, t, e);
        if (e->ended) {
            t->run.running_since_ms = r->now_ms - (e->ended_unix_ms - e->started_unix_ms);
            rec__handle_container_exit(r, t, e);
        }
    } else {
        t->run.first = t->attempt <= 1 && t->st->accept_boot == r->in.boot;
        if (!t->attempt) t->attempt = 1;
        rec__set_task_state(r, t, TASK_WAITING, "");
    }
}

void rec__derive_initial_state(struct rec *r, struct task *t, const struct rec_entry *e) {
    ensure(t->state == TASK_NEW);
    if (e) t->closed = e->closed;
    if (!t->st) {
        t->boot = e->boot;
        t->attempt = t->dirty = e->attempt;
        t->closed =
            false; /* the container may still run: a previous agent's CLOSE is unconfirmed */
        rec__set_task_state(r, t, TASK_CLOSING, "stray");
        return;
    }
    if (t->st->end) {
        restore_finished_task(r, t);
        return;
    }
    t->boot = r->in.boot;
    t->ran = t->st->last.boot != 0;
    const struct rec_entry *now = e && e->boot == r->in.boot ? e : NULL;
    if (t->closed) { /* a previous agent began the stop; repeat CLOSE */
        t->closed = false;
        t->attempt = t->dirty = now ? now->attempt : t->st->last.attempt;
        if (now && now->ended) rec__record_exit_status(t, now);
        rec__set_reason(t, "was stopped");
        rec__set_task_state(r, t, TASK_CLOSING, "closed");
    } else if (!now && t->st->last.boot != r->in.boot && t->st->accept_boot < r->in.boot) {
        restore_task_after_reboot(r, t);
    } else {
        restore_current_attempt(r, t, now);
    }
}
