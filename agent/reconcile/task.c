// SPDX-License-Identifier: Apache-2.0
/*
 *   NEW ─listed─► WAITING ──► PREPARING ──► STARTING ──► RUNNING ─want STOP─► DRAINING ─► STOPPING
 *                  ▲  │           │             │           │                    │             │
 *                  └──┼─ again ───┴─────────────┴───────────┤                    │             │
 *                     │  (attempt + 1)                      │                    │             │
 *                     └─ want STOP, refused, no more ───────┴─ ended ────────────┴─ grace over ┤
 *                                                                                              ▼
 *   DELETING ◄── GONE ◄── RELEASING ◄── FINAL ◄── end is on disk ── SAVING ◄── closed ── CLOSING
 *
 * A final outcome (rejected, or exited without a restart) goes straight to SAVING, and FINAL sends the CLOSE.
 * FINAL waits for cleanup. GONE is stored and reported. DELETING follows once the scheduler has committed that
 * and unassigned the task.
 *
 * A task also stops and returns to WAITING when the owner of a namespace that it shares exits.
 *
 * A node shutdown leads from WAITING or STOPPING to HALTED, which ends the attempt but not the task.
 * A container that is not in the store passes from CLOSING to DELETING without being reported.
 */
#include "agent/reconcile/task.h"

#include <stdio.h>

#include "proto/model/microvm.h"

#define B(s) SM_BIT(TASK_##s)
const struct sm_state task_states[TASK__COUNT] = {
    [TASK_NEW] = {"new",
                  B(WAITING) | B(RUNNING) | B(CLOSING) | B(SAVING) | B(FINAL) | B(GONE) | B(HALTED),
                  false},
    [TASK_WAITING] = {"waiting", B(PREPARING) | B(CLOSING) | B(SAVING) | B(HALTED), false},
    [TASK_PREPARING] = {"preparing", B(STARTING) | B(WAITING) | B(CLOSING) | B(SAVING) | B(HALTED),
                        false},
    [TASK_STARTING] = {"starting", B(RUNNING) | B(WAITING) | B(CLOSING) | B(SAVING), false},
    [TASK_RUNNING] = {"running", B(WAITING) | B(DRAINING) | B(STOPPING) | B(CLOSING) | B(SAVING),
                      false},
    [TASK_DRAINING] = {"draining", B(STOPPING) | B(CLOSING), false},
    [TASK_STOPPING] = {"stopping", B(WAITING) | B(CLOSING) | B(SAVING) | B(HALTED), false},
    [TASK_CLOSING] = {"closing", B(SAVING), false},
    [TASK_SAVING] = {"saving", B(FINAL), false},
    [TASK_FINAL] = {"final", B(RELEASING), true},
    [TASK_RELEASING] = {"releasing", B(GONE), true},
    [TASK_GONE] = {"gone", B(DELETING), true},
    [TASK_DELETING] = {"deleting", 0, true},
    [TASK_HALTED] = {"halted", 0, true},
};
#undef B

/* ASSIGNED until it is first tried: the scheduler takes nothing back, a reason with it neither.
 * The scheduler ignores ASSIGNED for a task that ran before a reboot, and would still count it as running. */
static Orlop__TaskState not_started(const struct task *t) {
    bool tried = t->attempt > 1 || t->run.not_before_ms || (t->restarts && t->state != TASK_NEW);
    return tried ? ORLOP__TASK_STATE__PREPARING : ORLOP__TASK_STATE__ASSIGNED;
}

/* Told means never taken back: STOPPING only when the next agent, too, would end this attempt.
 * Attempt 0: what a reboot ended for good. */
static bool ends_for_sure(const struct task *t) {
    return task_must_stop(t) || t->run.exited || t->attempt == 0;
}

static Orlop__TaskState ending(const struct task *t) {
    if (ends_for_sure(t)) return ORLOP__TASK_STATE__STOPPING;
    if (t->state == TASK_SAVING) return ORLOP__TASK_STATE__PREPARING; /* that has failed */
    return t->state == TASK_CLOSING ? ORLOP__TASK_STATE__STARTING : ORLOP__TASK_STATE__RUNNING;
}

Orlop__TaskState task_wire_state(const struct task *t) {
    switch ((enum task_state) t->state) {
    case TASK_NEW:
    case TASK_WAITING:
        return not_started(t);
    case TASK_HALTED: /* an attempt that never was is started under the same number later */
        return t->run.exited ? ORLOP__TASK_STATE__STOPPING : not_started(t);
    case TASK_PREPARING:
        return ORLOP__TASK_STATE__PREPARING;
    case TASK_STARTING:
        return ORLOP__TASK_STATE__STARTING;
    case TASK_RUNNING:
        return ORLOP__TASK_STATE__RUNNING;
    case TASK_DRAINING:
    case TASK_STOPPING:
    case TASK_CLOSING:
    case TASK_SAVING: /* not fsynced, so not to be told */
        return ending(t);
    case TASK_FINAL:
    case TASK_RELEASING:
    case TASK_GONE:
    case TASK_DELETING:
        return t->end;
    case TASK__COUNT:
        break;
    }
    return ORLOP__TASK_STATE__TASK_STATE_UNSET;
}

static void add_port(struct task_ports *p, uint32_t port) {
    for (uint32_t i = 0; i < p->n_silent; i++)
        if (p->silent[i] == port) return;
    if (p->n_silent < LIMIT_STATUS_PORTS) p->silent[p->n_silent++] = port;
}

/* A machine's sockets are its own kernel's. */
void task_published_ports(const struct task *t, struct task_ports *ret) {
    const Orlop__Service *s = t->st ? t->st->spec->spec : NULL;
    *ret = (struct task_ports){0};
    if (!s || *s->network_mode || microvm_wanted(s)) return;
    for (size_t i = 0; i < s->n_ports; i++) {
        const Orlop__Port *p = s->ports[i];
        bool its = !p->slot || p->slot == t->st->spec->slot;
        if (its && p->protocol == ORLOP__PORT__PROTOCOL__TCP) add_port(ret, p->target);
    }
    for (size_t i = 0; i < s->n_routes; i++) add_port(ret, s->routes[i]->port);
}

void task_status(const struct task *t, Orlop__TaskStatus *s) {
    orlop__task_status__init(s);
    s->task = t->id;
    s->boot = t->boot;
    s->attempt = t->attempt;
    s->state = task_wire_state(t);
    s->health = t->run.health;
    s->exit_known = t->run.exit_known;
    s->exit_code = t->run.exit_code;
    s->signal = t->run.signal;
    s->oom = t->run.oom;
    s->reason = t->reason;
    s->gone = t->state == TASK_GONE || t->state == TASK_DELETING;
    s->started_unix_ms = t->run.started_unix_ms;
    s->ended_unix_ms = t->run.ended_unix_ms;
    s->pid = t->run.pid;
    s->restarts = t->restarts;
    s->failures = t->failures;
    s->setup_blocked = t->run.setup_blocked && s->state == ORLOP__TASK_STATE__PREPARING;
    s->paused = t->run.paused;
    s->health_output = t->run.health_output;
    s->command = t->command;
    s->last_end = t->run.last.how;
    s->last_exit_known = t->run.last.exit_known;
    s->late_crashes = t->run.last.late_crashes;
    s->last_exit_code = t->run.last.exit_code;
    s->last_ended_unix_ms = t->run.last.ended_unix_ms;
    if (t->state != TASK_RUNNING) return;
    s->suspended = t->run.suspended;
    s->silent_ports = (uint32_t *) (uintptr_t) t->run.ports.silent;
    s->n_silent_ports = t->run.ports.n_silent;
    s->heard_ports = (uint32_t *) (uintptr_t) t->run.ports.heard;
    s->n_heard_ports = t->run.ports.n_heard;
}

bool task_has_parts(const struct task *t) {
    const struct task_parts *p = &t->parts;
    return p->prepared || p->sockets >= 0 || p->health || p->silent || p->hooks || p->booting ||
           p->suspension || p->forward || p->docker || !list_empty(&p->untold);
}

bool task_holds(const struct task *t) {
    return t->dirty != 0 || (t->state >= TASK_PREPARING && t->state <= TASK_CLOSING);
}

bool task_must_stop(const struct task *t) {
    return !t->st || !t->st->in_set || t->st->want == ORLOP__WANT__WANT_STOP;
}

bool task_leaves(const struct task *t) {
    return task_must_stop(t) || (t->state >= TASK_SAVING && t->state != TASK_HALTED);
}

void task_sandbox_name(const char *id, uint64_t boot, uint32_t attempt,
                       char ret[static TASK_SANDBOX_MAX]) {
    snprintf(ret, TASK_SANDBOX_MAX, "%s-%llu.%u", id, (unsigned long long) boot, attempt);
}
