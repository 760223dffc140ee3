// SPDX-License-Identifier: Apache-2.0
/* State transitions, and restarts of a task. */
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "agent/reconcile/internal.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "proto/model/tenant.h"

static int64_t current_state_deadline(const struct rec *r, const struct task *t) {
    switch ((enum task_state) t->state) {
    case TASK_PREPARING:
        return t->run.prepare_until_ms;
    case TASK_STARTING:
        return r->now_ms + rec__start_ms(t);
    case TASK_DRAINING:
        return r->now_ms + rec__drain_ms(t);
    case TASK_STOPPING:
        return r->now_ms + rec__grace_ms(t);
    case TASK_CLOSING:
        return r->now_ms + REC_KILL_MS;
    case TASK_NEW:     /* the anchor restarts the keeper */
    case TASK_WAITING: /* has not_before_ms and deps_deadline_ms; its blockers have deadlines */
    case TASK_RUNNING: /* may run indefinitely */
    case TASK_SAVING:  /* the store repeats a failed write */
    case TASK_RELEASING:
    case TASK_FINAL:    /* a failed cleanup is retried */
    case TASK_GONE:     /* lasts until the scheduler deletes the task */
    case TASK_DELETING: /* gets a deadline after a failure */
    case TASK_HALTED:
    case TASK__COUNT:
        return INT64_MAX;
    }
    return INT64_MAX;
}

uint32_t rec__network_interface_count(const struct task *t) {
    return t->st->spec->n_addresses ? (uint32_t) t->st->spec->n_addresses : 1;
}

uint32_t *rec__starting_counter(struct rec *r, const struct task *t) {
    const char *app = t->st->spec->app;
    /* A tenant has its own bucket, because it could choose app names that hash to any other. */
    uint32_t tenant = tenant_index(t->st->spec->app);
    return tenant ? &r->starting[REC_APP_BUCKETS + tenant]
                  : &r->starting[str_hash(app, strlen(app)) % REC_APP_BUCKETS];
}

uint8_t *rec__tenant_preparing_counter(struct rec *r, const struct task *t) {
    return t->st->owner.set ? &r->preparing[tenant_index(t->st->spec->app)] : NULL;
}

void rec__set_task_state(struct rec *r, struct task *t, enum task_state to, const char *why) {
    Orlop__TaskState wire = task_wire_state(t);
    bool was_running = t->state == TASK_RUNNING;
    int from = t->state;
    sm_move(task_states, &t->state, (int) to);
    if (r->trace) r->trace(r->trace_ctx, t, task_states[from].name, task_states[to].name, why);
    if (from == TASK_STARTING) *rec__starting_counter(r, t) -= t->links;
    t->links = to == TASK_STARTING ? rec__network_interface_count(t) : 0;
    if (to == TASK_STARTING) *rec__starting_counter(r, t) += t->links;
    uint8_t *preparing =
        from == TASK_PREPARING || to == TASK_PREPARING ? rec__tenant_preparing_counter(r, t) : NULL;
    if (preparing) *preparing = (uint8_t) (*preparing + (to == TASK_PREPARING ? 1 : -1));
    if (r->halting) rec__update_dependants(r, t, from);
    rec__wake_waiters(r, t, from);
    t->state_since_ms = r->now_ms;
    t->deadline_ms = current_state_deadline(r, t);
    bool bounded = to == TASK_PREPARING || to == TASK_STARTING || to == TASK_DRAINING ||
                   to == TASK_STOPPING || to == TASK_CLOSING;
    ensure(!bounded || t->deadline_ms != INT64_MAX); /* invariant I30 in tests/sim */
    if (to == TASK_FINAL) t->run.clean_after_ms = 0;
    if (was_running) rec__act(r, REC_UNWATCH, t, 0);
    if (was_running) rec__thaw(r, t);
    if (to == TASK_RUNNING) rec__act(r, REC_WATCH, t, 0);
    bool tell =
        task_wire_state(t) != wire || to == TASK_GONE || to == TASK_FINAL || to == TASK_HALTED;
    if (tell && t->st) rec__act(r, REC_STATUS, t, 0);
}

void rec__discard_prepared(struct rec *r, struct task *t) {
    if (t->run.made == MADE_PREPARED) rec__act(r, REC_DISCARD, t, 0);
    t->run.made = MADE_NOTHING;
}

void rec__thaw(struct rec *r, struct task *t) {
    if (!t->run.freezing) return;
    t->run.freezing = t->run.paused = false;
    t->run.freeze_since_ms = t->run.freeze_check_ms = 0;
    rec__act(r, REC_FREEZE, t, 0);
    rec__act(r, REC_NOTE, t, 0);
    if (t->state == TASK_RUNNING) rec__act(r, REC_STATUS, t, 0);
}

void rec__set_final_result(struct rec *r, struct task *t, Orlop__TaskState end,
                           enum task_state to) {
    t->end = end;
    rec__set_task_state(r, t, to, "");
}

void rec__next_attempt(struct rec *r, struct task *t, int64_t delay_ms) {
    t->attempt++;
    t->run = (struct attempt){.not_before_ms = r->now_ms + delay_ms};
    rec__set_task_state(r, t, TASK_WAITING, "again");
}

void rec__schedule_restart(struct rec *r, struct task *t, int64_t delay_ms) {
    t->restarts++;
    rec__next_attempt(r, t, delay_ms);
}

void rec__apply_restart_policy(struct rec *r, struct task *t, int64_t ran_ms) {
    char how[ERR_TEXT_MAX];
    if (t->reason[0] && (t->state == TASK_STARTING || t->run.hook_failed || t->run.explained))
        snprintf(how, sizeof how, "%s", t->reason);
    else
        rec__describe_exit(t, how);
    bool failed = !t->run.exit_known || t->run.exit_code != 0;
    if (t->st->want == ORLOP__WANT__WANT_DRAIN) {
        rec__set_reason(t, "%s while draining", how);
        rec__set_task_state(r, t, TASK_CLOSING, "exited while draining");
        return;
    }
    uint32_t failures;
    struct rec__verdict v = rec__policy(t, ran_ms, &failures);
    if (!v.again) {
        rec__set_reason(t, "%s", how);
        rec__set_final_result(
            r, t, failed ? ORLOP__TASK_STATE__FAILED : ORLOP__TASK_STATE__COMPLETE, TASK_SAVING);
        return;
    }
    struct task_last last = {.exit_known = t->run.exit_known,
                             .exit_code = t->run.exit_code,
                             .ended_unix_ms = t->run.ended_unix_ms};
    if (failed && ran_ms < LATE_CRASH_MS)
        last.late_crashes = t->run.last.late_crashes + (ran_ms >= REC_WINDOW_MS);
    t->failures = failures;
    rec__set_reason(t, "%s", how);
    snprintf(last.how, sizeof last.how, "%s", t->reason); /* the sanitized text */
    rec__set_reason(t, "%.180s; starts again in %lld ms", how, (long long) v.delay_ms);
    rec__schedule_restart(r, t, v.delay_ms);
    t->run.last = last;
}

/* ---- exits ---- */

void rec__record_exit_status(struct task *t, const struct rec_entry *e) {
    t->run.exited = true;
    t->run.exit_known = e && e->exit_known;
    t->run.oom = e && e->oom;
    t->run.shortage = e && e->shortage;
    t->run.exit_code = t->run.signal = 0;
    if (t->run.exit_known && WIFSIGNALED(e->wait_status)) {
        t->run.signal = WTERMSIG(e->wait_status);
        t->run.exit_code = 128 + t->run.signal;
    } else if (t->run.exit_known) {
        t->run.exit_code = WEXITSTATUS(e->wait_status);
    }
    if (e && e->started_unix_ms) t->run.started_unix_ms = e->started_unix_ms;
    t->run.ended_unix_ms = e ? e->ended_unix_ms : 0;
    t->run.pid = 0;
    t->run.explained = e && *e->why;
    if (t->run.explained) rec__set_reason(t, "%s", e->why);
}

/* A task stopped with its node may not have finished its work, so even exit code 0 is not a
 * completion. The restart policy only decides whether it runs again. */
void rec__handle_node_shutdown_exit(struct rec *r, struct task *t) {
    rec__set_reason(t, "the node was stopped");
    if (rec__never_again(t)) {
        rec__set_final_result(r, t, ORLOP__TASK_STATE__FAILED, TASK_SAVING);
    } else if (t->state == TASK_STOPPING) {
        t->run.halted = true;
        rec__set_task_state(r, t, TASK_HALTED, "node stopping");
        rec__act(r, REC_NOTE, t, 0);
    } else { /* stopped by a previous agent */
        rec__set_reason(t, "restarting after the node was stopped");
        rec__schedule_restart(r, t, 0);
    }
}

static bool is_single_run(const Orlop__Service *s) {
    return s->oneoff || s->mode == ORLOP__SERVICE__MODE__REPLICATED_JOB ||
           s->mode == ORLOP__SERVICE__MODE__GLOBAL_JOB;
}

/* The keeper enforces the lease too, and can be first. */
static bool was_killed_for_lease(const struct rec *r, const struct task *t) {
    return t->run.signal == SIGKILL && !t->run.oom && r->now_ms >= rec__fence_ms(r, t);
}

/* The task did not exit on its own, so its restart policy does not apply. It waits for the next lease. */
void rec__handle_lease_expiry_exit(struct rec *r, struct task *t) {
    rec__set_reason(
        t,
        "stopped: lost contact with the schedulers, and another node may be running this replica");
    if (rec__never_again(t) && is_single_run(t->st->spec->spec))
        rec__set_final_result(r, t, ORLOP__TASK_STATE__FAILED, TASK_SAVING);
    else
        rec__schedule_restart(r, t, 0);
}

/* A live keeper reports a failed start as `failed`, so the keeper was killed between recording the
 * attempt and releasing the child. The command never ran: retry without consulting the restart
 * policy or counting a restart. */
static void retry_interrupted_start(struct rec *r, struct task *t) {
    rec__set_reason(t, "interrupted before its command ran; starts again");
    rec__next_attempt(r, t, 0);
}

/* A timeout has set the reason, but the exit may disprove it: the container was not killed, or could be killed after all. */
static void correct_timeout_reason(struct task *t) {
    const bool was_killed = !t->run.exit_known || t->run.exit_code == 128 + SIGKILL;
    if (!t->run.kill_overdue && (!t->run.grace_expired || was_killed)) return;
    char how[ERR_TEXT_MAX];
    rec__describe_exit(t, how);
    rec__set_reason(t, "%s", how);
}

void rec__handle_container_exit(struct rec *r, struct task *t, const struct rec_entry *e) {
    rec__record_exit_status(t, e);
    if (t->st) rec__act(r, REC_FORGET, t, 1);
    bool stop = task_must_stop(t);
    switch ((enum task_state) t->state) {
    case TASK_RUNNING:
        if (stop)
            rec__set_task_state(r, t, TASK_CLOSING, "ended");
        else if (e && e->never_ran)
            retry_interrupted_start(r, t);
        else if (was_killed_for_lease(r, t))
            rec__handle_lease_expiry_exit(r, t);
        else if (t->run.halted)
            rec__handle_node_shutdown_exit(r, t);
        else
            rec__apply_restart_policy(r, t, r->now_ms - t->run.running_since_ms);
        return;
    case TASK_DRAINING:
        rec__set_task_state(r, t, TASK_CLOSING, "ended");
        return;
    case TASK_STOPPING:
        if (stop)
            rec__set_task_state(r, t, TASK_CLOSING, "ended");
        else if (r->halting)
            rec__handle_node_shutdown_exit(r, t);
        else if (t->run.fenced)
            rec__handle_lease_expiry_exit(r, t);
        else /* the owner of its shared namespace has exited */
            rec__schedule_restart(r, t, 0);
        return;
    case TASK_CLOSING:
        correct_timeout_reason(t);
        return; /* CLOSED follows */
    case TASK_NEW:
    case TASK_WAITING:
    case TASK_PREPARING:
    case TASK_STARTING:
    case TASK_SAVING:
    case TASK_FINAL:
    case TASK_RELEASING:
    case TASK_GONE:
    case TASK_DELETING:
    case TASK_HALTED:
    case TASK__COUNT:
        return; /* a late exit of a finished attempt */
    }
}

void rec__handle_container_start(struct rec *r, struct task *t, const struct rec_entry *e) {
    t->run.pid = e->pid;
    t->run.start_ticks = e->start_ticks;
    t->run.started_unix_ms = e->started_unix_ms;
    t->run.running_since_ms = r->now_ms;
    t->ran = true;
    if (t->state == TASK_STARTING) t->run.made = MADE_DESCRIBED;
    t->reason[0] = 0;
    /* Adopted tasks skip the listening port check, because its earlier results are lost. */
    if (t->state == TASK_STARTING) task_published_ports(t, &t->run.ports);
    t->pending &= ~(unsigned) TASK_PENDING_START;
    rec__set_task_state(r, t, TASK_RUNNING, "");
}
