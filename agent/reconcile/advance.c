// SPDX-License-Identifier: Apache-2.0
/* The conditions for leaving each state. They are level-triggered, so a lost response, a keeper restart or a new
 * assignment needs no special handling. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "agent/reconcile/internal.h"
#include "agent/reconcile/stall.h"
#include "proto/base/str.h"
#include "proto/model/microvm.h"
#include "proto/model/tenant.h"
#include "runtime/vm/vm.h"

static void say_waiting(struct rec *r, struct task *t, const char *text) {
    if (str_eq(t->reason, text)) return;
    rec__set_reason(t, "%s", text);
    rec__act(r, REC_STATUS, t, 0);
}

/* Leftovers of the attempt. True: none (any more). */
static bool clean(struct rec *r, struct task *t) {
    if (!t->dirty && !(t->pending & TASK_PENDING_CLEAN)) return true;
    if (t->pending & TASK_PENDING_CLEAN || r->now_ms < t->run.clean_after_ms) return false;
    t->pending |= TASK_PENDING_CLEAN;
    rec__act(r, REC_CLEAN, t, (int) t->dirty);
    return false;
}

static bool dependencies_hold_back(struct rec *r, struct task *t) {
    const Orlop__Dependency *d = t->run.first ? NULL : rec__missing_dependency(r, t);
    if (!d) return false;
    char text[ERR_TEXT_MAX];
    if (!t->run.deps_deadline_ms) t->run.deps_deadline_ms = r->now_ms + REC_DEPENDS_MS;
    if (r->now_ms >= t->run.deps_deadline_ms) {
        snprintf(text, sizeof text, "starting although service %s is not ready: waited %d s",
                 d->service, REC_DEPENDS_MS / 1000);
        say_waiting(r, t, text);
        return false;
    }
    snprintf(text, sizeof text, "waiting for service %s, at most %d s", d->service,
             REC_DEPENDS_MS / 1000);
    say_waiting(r, t, text);
    rec__wait_for_service(t, d->service);
    return true;
}

static size_t borrowed_volumes(const Orlop__Service *s) {
    size_t n = 0;
    for (size_t i = 0; i < s->n_mounts; i++) n += *s->mounts[i]->of_service != 0;
    return n;
}

/* Comparisons, at most, to find out what T waits for: here, and on the loop before it is prepared (actions.c). */
static int64_t cost_of_look(const struct rec *r, const struct task *t) {
    const Orlop__TaskSpec *s = t->st->spec;
    size_t tasks = map_len(&r->tasks), dependencies = t->run.first ? 0 : s->spec->n_depends_on;
    size_t services = map_len(r->in.services);
    size_t each = 1 + s->n_addresses * s->n_addresses + borrowed_volumes(s->spec);
    size_t volumes = s->n_volumes ? rec__volumes_of_replicas(t) + r->in.volumes_gone->n : 0;
    return (int64_t) (tasks * each + dependencies * (tasks + services) + services +
                      s->n_volumes * volumes);
}

/* The checks are repeated at each wakeup, and a tenant controls how many tasks wait and what a check costs. So they are
 * rate limited. */
static bool has_turn(struct rec *r, struct task *t) {
    if (!t->st->owner.set) return true;
    if (!t->run.turn_ms) {
        struct ratelimit *limit = &r->check_limits[tenant_index(t->st->spec->app)];
        int64_t now = r->now_ms * REC_CHECKS_PER_MS,
                burst = (int64_t) REC_CHECKS_BURST_MS * REC_CHECKS_PER_MS;
        t->run.turn_ms = r->now_ms + ratelimit_delay(limit, burst, now) / REC_CHECKS_PER_MS;
        ratelimit_charge(limit, cost_of_look(r, t), now);
    }
    if (r->now_ms < t->run.turn_ms) return false;
    t->run.turn_ms = 0;
    return true;
}

/* The Compose key that makes T depend on the lease. */
static const char *lease_key(const struct task *t) {
    return t->st->spec->spec->start_needs_lease ? "standby" : "on_partition: stop";
}

static bool held_back(struct rec *r, struct task *t) {
    if (t->st->want != ORLOP__WANT__WANT_RUN) return true;
    if (t->st->spec->assigned_idx > r->view_idx) {
        say_waiting(r, t, "setting up the network");
        return true;
    }
    if (rec__awaits_lease(r, t)) {
        char text[ERR_TEXT_MAX];
        snprintf(text, sizeof text,
                 "waiting for a scheduler: with `%s` another node may be running this replica",
                 lease_key(t));
        say_waiting(r, t, text);
        return true;
    }
    const uint8_t *preparing = rec__tenant_preparing_counter(r, t);
    if (preparing && *preparing >= REC_PREPARES) {
        rec__wait_in(t, &r->slot_waiters);
        return true;
    }
    if (!has_turn(r, t)) return true;
    struct task *holder = rec__blocker(r, t);
    if (holder) {
        char text[ERR_TEXT_MAX];
        snprintf(text, sizeof text, "waiting for task %s to release its address or volume",
                 holder->id);
        say_waiting(r, t, text);
        rec__wait_in(t, &holder->wakeup.waiters);
        return true;
    }
    const char *mate = rec__missing_ns_owner(t);
    if (mate) {
        char text[ERR_TEXT_MAX];
        snprintf(text, sizeof text, "waiting for service %s to run, whose namespace it shares",
                 mate);
        say_waiting(r, t, text);
        rec__wait_for_service(t, mate);
        return true;
    }
    return dependencies_hold_back(r, t);
}

/* How it ended last is how it has ended. */
static void stop_between(struct task *t) {
    rec__set_reason(t, "stopped while waiting to restart");
    t->run.exit_known = t->run.last.exit_known;
    t->run.exit_code = t->run.last.exit_code;
    t->run.ended_unix_ms = t->run.last.ended_unix_ms;
}

static void prepare(struct rec *r, struct task *t) {
    t->pending |= TASK_PENDING_PREPARE;
    rec__act(r, REC_PREPARE, t, 0);
}

static bool advance_waiting(struct rec *r, struct task *t) {
    if (task_must_stop(t)) {
        if (t->restarts)
            stop_between(t);
        else
            rec__set_reason(t, "stopped before it was started");
        rec__set_task_state(r, t, TASK_CLOSING, "wanted=stop");
        return true;
    }
    if (!r->keeper_up || !clean(r, t)) return false;
    if (r->halting) {
        rec__set_task_state(r, t, TASK_HALTED, "node stopping");
        return true;
    }
    if (r->now_ms < t->run.not_before_ms || held_back(r, t)) return false;
    t->run.deps_deadline_ms = 0;
    if (!t->run.prepare_until_ms) t->run.prepare_until_ms = r->now_ms + REC_PREPARE_MS;
    t->dirty = t->attempt;
    prepare(r, t);
    rec__set_task_state(r, t, TASK_PREPARING, "");
    return true;
}

/* While it was prepared: another machine may run it by now. */
static bool lost_lease(struct rec *r, struct task *t) {
    if (!rec__awaits_lease(r, t)) return false;
    rec__discard_prepared(r, t);
    rec__set_task_state(r, t, TASK_WAITING, "fenced");
    return true;
}

static bool advance_preparing(struct rec *r, struct task *t) {
    if (task_must_stop(t)) {
        if (t->restarts) stop_between(t);
        rec__discard_prepared(r, t);
        rec__set_task_state(r, t, TASK_CLOSING, "wanted=stop");
        return true;
    }
    if (r->now_ms >= t->deadline_ms) {
        rec__discard_prepared(r, t);
        rec__set_reason(t, "container setup timed out after %d minutes", REC_PREPARE_MS / 60000);
        rec__set_final_result(
            r, t, t->ran ? ORLOP__TASK_STATE__FAILED : ORLOP__TASK_STATE__REJECTED, TASK_SAVING);
        return true;
    }
    if (t->pending & TASK_PENDING_PREPARE) return false;
    if (r->halting) {
        rec__discard_prepared(r, t);
        rec__set_task_state(r, t, TASK_WAITING, "node stopping");
        return true;
    }
    if (t->run.made == MADE_NOTHING) prepare(r, t); /* it was put off */
    if (t->run.made != MADE_PREPARED) return false;
    if (lost_lease(r, t)) return true;
    uint32_t starting = *rec__starting_counter(r, t);
    if (!r->keeper_up) return false;
    if (starting && starting + rec__network_interface_count(t) > REC_STARTS) {
        rec__wait_in(t, &r->slot_waiters);
        return false;
    }
    t->signals = t->st->orders.signals;
    rec__set_task_state(r, t, TASK_STARTING, "");
    return true;
}

static bool advance_starting(struct rec *r, struct task *t) {
    if (task_must_stop(t)) {
        if (t->restarts) stop_between(t);
        rec__discard_prepared(r, t);
        rec__set_task_state(r, t, TASK_CLOSING, "wanted=stop");
        return true;
    }
    if (t->pending & TASK_PENDING_START)
        stall_extend_deadline(&t->deadline_ms, &t->run.start_extended, r->now_ms);
    if (r->now_ms >= t->deadline_ms) {
        rec__discard_prepared(r, t);
        rec__set_reason(t, "did not start within %lld s", (long long) rec__start_ms(t) / 1000);
        /* Of a machine that has too much to do, mostly: the scheduler lets it be tried again. */
        rec__set_final_result(
            r, t, rec__never_again(t) ? ORLOP__TASK_STATE__FAILED : ORLOP__TASK_STATE__REJECTED,
            TASK_CLOSING);
        return true;
    }
    if (!r->keeper_up || t->pending & (TASK_PENDING_START | TASK_PENDING_CLIENT)) return false;
    if (lost_lease(r, t)) return true;
    ensure(!t->closed);                                       /* I3 */
    ensure(t->st->spec->assigned_idx <= r->view_idx);         /* I20 */
    ensure(t->st->end == NULL && t->attempt > 0 && t->dirty); /* I4, I1 */
    t->pending |= TASK_PENDING_START;
    rec__act(r, REC_START, t, 0);
    return false;
}

static bool is_killed(const struct task *t) {
    return t->st && t->st->orders.kill;
}

static void set_kill_reason(struct task *t) {
    if (*t->st->spec->spec->sandbox)
        rec__set_reason(t, "the sandbox was paused, removed or has timed out");
    else
        rec__set_reason(t, "killed by `orlop kill`");
}

static bool has_address(const struct task *t) {
    return t->st && t->st->spec->n_addresses > 0;
}

static bool stop_running(struct rec *r, struct task *t) {
    if (is_killed(t)) set_kill_reason(t);
    rec__set_task_state(r, t,
                        is_killed(t)     ? TASK_CLOSING
                        : has_address(t) ? TASK_DRAINING
                                         : TASK_STOPPING,
                        "wanted=stop");
    return true;
}

/* Each at most once: noted before it is sent. */
static void pass_signals(struct rec *r, struct task *t) {
    enum { KEPT = 8 };
    const Orlop__TaskOrders *o = &t->st->orders;
    uint32_t n = o->signals - t->signals;
    if (!n || !r->keeper_up) return;
    t->signals = o->signals;
    rec__act(r, REC_NOTE, t, 0);
    for (uint32_t i = n < KEPT ? n : KEPT; i > 0; i--)
        rec__act(r, REC_SIGNAL, t, (int) (o->last_signals >> 8 * (i - 1) & 0xff));
}

/* The next agent may have to let it go on: noted before it is frozen. */
static void follow_pause(struct rec *r, struct task *t) {
    const Orlop__TaskOrders *o = &t->st->orders;
    if (o->pause_boot != t->boot || o->pause_attempt != t->attempt) {
        rec__thaw(r, t);
        return;
    }
    if (!t->run.freezing) rec__act(r, REC_NOTE, t, 0);
    t->run.freezing = true;
    if (t->run.paused || r->now_ms < t->run.freeze_check_ms) return;
    if (!t->run.freeze_since_ms) t->run.freeze_since_ms = r->now_ms;
    /* A tenant chooses how many take long: they get no processor. */
    int64_t pause = (r->now_ms - t->run.freeze_since_ms) / 2;
    if (pause < REC_FREEZE_CHECK_MS) pause = REC_FREEZE_CHECK_MS;
    t->run.freeze_check_ms = r->now_ms + (pause < REC_RETRY_MS ? pause : REC_RETRY_MS);
    rec__act(r, REC_FREEZE, t, 1);
}

static void leave(struct rec *r, struct task *t) {
    if (!t->leaving) rec__act(r, REC_FORGET, t, 0);
    t->leaving = true;
}

/* A tenant chooses its drain, its grace and who waits for whom, and all others are down until the node has stopped. */
static bool is_hurried(const struct rec *r, const struct task *t) {
    return r->halting && r->now_ms >= r->hurry_ms && t->st && t->st->owner.set;
}

static void watch_namespace_owners(struct task *t) {
    const char *services[SHARED_NS_MAX];
    size_t n = shared_ns_services(t->st->spec->spec, services);
    for (size_t i = 0; i < n; i++)
        rec__wait_in(t, &t->app->tasks.v[t->run.mates[i]]->wakeup.waiters);
}

static bool advance_running(struct rec *r, struct task *t) {
    if (t->run.made == MADE_NOTHING && r->now_ms >= t->run.describe_after_ms) {
        t->run.made = MADE_DESCRIBING;
        rec__act(r, REC_DESCRIBE, t, 0);
    }
    if (task_must_stop(t)) return stop_running(r, t);
    pass_signals(r, t);
    follow_pause(r, t);
    if (t->st->want == ORLOP__WANT__WANT_DRAIN) leave(r, t);
    if (is_hurried(r, t) || (r->halting && !rec__waits_for_dependants(t))) {
        t->run.halted = true;
        rec__act(r, REC_NOTE, t, 0); /* before the signal: the next agent may see how it ends */
        rec__set_task_state(r, t, TASK_STOPPING, "node stopping");
        return true;
    }
    if (t->run.hook_failed && r->keeper_up && !t->run.signalled) {
        t->run.signalled = true;
        rec__act(r, REC_SIGNAL, t, 9);
    }
    if (!r->halting && r->now_ms >= rec__fence_ms(r, t)) {
        t->run.fenced = t->run.halted = true;
        rec__act(r, REC_NOTE, t, 0); /* as above: what it ends with is no verdict */
        rec__set_reason(t, "stopping: lost contact with the schedulers (`%s`)", lease_key(t));
        rec__set_task_state(r, t, TASK_STOPPING, "fenced");
        return true;
    }
    /* The other's links and addresses are free when nobody is in its network any more. */
    if (r->halting || t->st->want != ORLOP__WANT__WANT_RUN) return false;
    const char *mate = rec__missing_ns_owner(t);
    if (!mate) {
        watch_namespace_owners(t);
        return false;
    }
    rec__set_reason(t, "restarting with service %s, whose namespace it shares", mate);
    rec__set_task_state(r, t, TASK_STOPPING, "namespace owner exited");
    return true;
}

static bool advance_draining(struct rec *r, struct task *t) {
    if (is_killed(t)) {
        rec__set_task_state(r, t, TASK_STOPPING, "killed");
        return true;
    }
    leave(r, t);
    if (is_hurried(r, t)) {
        rec__set_task_state(r, t, TASK_STOPPING, "node stopping");
        return true;
    }
    if (r->now_ms >= t->deadline_ms) {
        rec__set_reason(t, "forced: connections were still open after %lld ms of drain",
                        (long long) rec__drain_ms(t));
        rec__set_task_state(r, t, TASK_STOPPING, "forced");
        return true;
    }
    if (r->now_ms < t->run.drain_check_ms) return false;
    t->run.drain_check_ms = r->now_ms + REC_DRAIN_CHECK_MS;
    rec__act(r, REC_DRAIN_CHECK, t, rec__drain_helps(r, t));
    return false;
}

/* A guest has files in its memory that are on no disk yet: at first it is killed from within, and writes
 * them. */
static bool has_guest(const struct task *t) {
    return t->st && t->run.pid && microvm_wanted(t->st->spec->spec);
}

static void kill_it(struct rec *r, struct task *t) {
    bool softly = has_guest(t) && !t->run.synced;
    t->run.synced = t->run.synced || softly;
    rec__act(r, REC_SIGNAL, t, softly ? VM_SIGNAL_KILL : SIGKILL);
    t->deadline_ms = r->now_ms + REC_KILL_MS;
}

/* The stop signal comes after the description, which names it, and after the pre_stop hooks. What cannot be
 * described gets SIGTERM. */
static bool may_signal(struct rec *r, struct task *t) {
    bool has_hooks = t->run.made == MADE_DESCRIBED && t->st->spec->spec->n_pre_stop;
    if (has_hooks && t->run.pre_stop == PRE_STOP_NOT_YET) {
        t->run.pre_stop = PRE_STOP_RUNS;
        rec__act(r, REC_PRE_STOP, t, 0);
    }
    return t->run.made != MADE_DESCRIBING && t->run.pre_stop != PRE_STOP_RUNS;
}

static bool advance_stopping(struct rec *r, struct task *t) {
    int64_t grace_over = t->state_since_ms + rec__grace_ms(t); /* told anew meanwhile */
    if (task_must_stop(t) && grace_over < t->deadline_ms) t->deadline_ms = grace_over;
    if (is_hurried(r, t) && t->deadline_ms > r->now_ms + REC_KILL_MS)
        t->deadline_ms = r->now_ms + REC_KILL_MS;
    if (is_killed(t)) {
        set_kill_reason(t);
        rec__set_task_state(r, t, TASK_CLOSING, "killed");
        return true;
    }
    if (r->keeper_up && !t->run.signalled && may_signal(r, t)) {
        t->run.signalled = true;
        rec__act(r, REC_SIGNAL, t, 0);
    }
    if (r->now_ms < t->deadline_ms) return false;
    if (task_must_stop(t)) {
        rec__set_reason(t, "killed: still running %lld ms after its stop signal",
                        (long long) (t->deadline_ms - t->state_since_ms));
        t->run.grace_expired = true;
        rec__set_task_state(r, t, TASK_CLOSING, "grace over");
        return true;
    }
    kill_it(r, t);
    return false;
}

/* Before CLOSE, which leaves it no time. */
static bool guest_writes(struct rec *r, struct task *t) {
    if (!has_guest(t) || t->run.sync_over) return false;
    if (!t->run.synced && r->keeper_up) kill_it(r, t);
    if (r->now_ms < t->deadline_ms) return true;
    t->run.sync_over = true;
    t->deadline_ms = r->now_ms + REC_KILL_MS;
    return false;
}

static void ask_close(struct rec *r, struct task *t) {
    if (!r->keeper_up || t->pending & TASK_PENDING_CLOSE) return;
    t->pending |= TASK_PENDING_CLOSE;
    rec__act(r, REC_CLOSE, t, 0);
}

static bool advance_closing(struct rec *r, struct task *t) {
    if (t->closed && !(t->pending & TASK_PENDING_CLOSE)) {
        if (t->end == ORLOP__TASK_STATE__TASK_STATE_UNSET) t->end = ORLOP__TASK_STATE__SHUTDOWN;
        rec__set_task_state(r, t, TASK_SAVING, "closed");
        return true;
    }
    if (guest_writes(r, t)) return false;
    if (r->now_ms >= t->deadline_ms) {
        t->deadline_ms =
            INT64_MAX; /* for as long as the process is there: its address stays held */
        t->run.kill_overdue = true;
        say_waiting(r, t, "cannot be killed: a process is still running after SIGKILL");
    }
    ask_close(r, t);
    return false;
}

/* A stray has no record that could be written. */
static bool save(struct rec *r, struct task *t, int gone) {
    if (!t->st) return true;
    if (!(t->pending & TASK_PENDING_SAVE)) {
        t->pending |= TASK_PENDING_SAVE;
        rec__act(r, REC_SAVE, t, gone);
    }
    return false;
}

static bool advance_saving(struct rec *r, struct task *t) {
    if (!save(r, t, 0)) return false;
    rec__set_task_state(r, t, TASK_FINAL, "stray");
    return true;
}

/* Its connections were forgotten when it ended, but who shared its network has made others since. A tenant could keep
 * them alive from outside, and they would lead to whoever gets the address next. */
static void forget_again(struct rec *r, struct task *t) {
    if (has_address(t) && t->st->owner.set && (t->ran || t->st->last.boot))
        rec__act(r, REC_FORGET, t, 1);
}

static bool advance_final(struct rec *r, struct task *t) {
    if (!t->closed) {
        ask_close(r, t);
        return false;
    }
    if (t->pending & TASK_PENDING_PREPARE) return false;
    if (!clean(r, t)) return false;
    forget_again(r, t);
    rec__set_task_state(r, t, TASK_RELEASING, "");
    return true;
}

static bool advance_releasing(struct rec *r, struct task *t) {
    if (!save(r, t, 1)) return false;
    rec__set_task_state(r, t, TASK_GONE, "stray");
    return true;
}

static bool advance_gone(struct rec *r, struct task *t) {
    bool unwanted = !t->st || (t->committed && !t->st->in_set);
    if (!unwanted || !r->keeper_up) return false;
    ensure(!task_holds(t)); /* I6, I17 */
    t->st = NULL;           /* the store drops it while this is under way */
    rec__act(r, REC_DELETE, t, 0);
    rec__set_task_state(r, t, TASK_DELETING, "");
    return true;
}

bool rec__advance(struct rec *r, struct task *t) {
    switch ((enum task_state) t->state) {
    case TASK_NEW:
        return false; /* until the keeper's first list: without it nothing is known to live or not
                       */
    case TASK_WAITING:
        return advance_waiting(r, t);
    case TASK_PREPARING:
        return advance_preparing(r, t);
    case TASK_STARTING:
        return advance_starting(r, t);
    case TASK_RUNNING:
        return advance_running(r, t);
    case TASK_DRAINING:
        return advance_draining(r, t);
    case TASK_STOPPING:
        return advance_stopping(r, t);
    case TASK_CLOSING:
        return advance_closing(r, t);
    case TASK_SAVING:
        return advance_saving(r, t);
    case TASK_FINAL:
        return advance_final(r, t);
    case TASK_RELEASING:
        return advance_releasing(r, t);
    case TASK_GONE:
        return advance_gone(r, t);
    case TASK_HALTED:
        (void) clean(r, t); /* the last thing that is done for it */
        return false;
    case TASK_DELETING:
        if (r->now_ms < t->deadline_ms) return false;
        t->deadline_ms = INT64_MAX;
        rec__act(r, REC_DELETE, t, 0);
        return false;
    case TASK__COUNT:
        return false;
    }
    return false;
}
