// SPDX-License-Identifier: Apache-2.0
#include "agent/reconcile/reconcile.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "agent/reconcile/internal.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/vec.h"
#include "proto/model/memory_shortage.h"

enum { EXIT_NOT_FOUND = 127, EXIT_NOT_EXECUTABLE = 126, EXIT_NOT_STARTED = 125 };

void rec_actions_fini(struct rec_actions *a) {
    mem_free(a->v);
    *a = (struct rec_actions){0};
}

void rec__act(struct rec *r, enum rec_action_kind kind, struct task *t, int arg) {
    ensure(r->out->n < r->out->cap);
    r->out->v[r->out->n++] = (struct rec_action){kind, t, arg};
}

/* For each text of a status: the scheduler refuses a message with one that is no UTF-8, and this node's session with it. */
static void make_tellable(char *text) {
    /* A path of any bytes, or a character that was cut: the whole ones around it stay. */
    if (!str_is_utf8(text, strlen(text))) str_make_printable(text, "\n\t");
}

void rec__set_reason(struct task *t, const char *fmt, ...) {
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(t->reason, sizeof t->reason, fmt, ap);
    va_end(ap);
    make_tellable(t->reason);
}

/* ---- events ---- */

/* ST is NULL for a stray. */
static int add_task(struct rec *r, const char *id, const struct astore_task *st) {
    struct task *known = map_get(&r->tasks, id);
    if (known) {
        rec__mark_unsettled(r, known);
        return 0;
    }

    auto_free struct task *t = mem_zalloc(sizeof *t);
    if (!t || strlen(id) >= sizeof t->id) return -ENOMEM;
    snprintf(t->id, sizeof t->id, "%s", id);
    t->st = st;
    t->deadline_ms = INT64_MAX;
    t->parts.sockets = -1;
    t->wakeup.serial = r->tasks_added++;
    list_init(&t->wakeup.waiters);

    if (array_grow(&r->timers.v, &r->timers.cap, map_len(&r->tasks) + 1) < 0) return -ENOMEM;
    if (rec__join_app(r, t) < 0) return -ENOMEM;
    if (map_set(&r->tasks, id, t) < 0) {
        rec__leave_app(r, t);
        return -ENOMEM;
    }
    rec__mark_unsettled(r, steal_ptr(&t));
    return 0;
}

static void delete_task(struct rec *r, struct task *t) {
    if (map_get(r->in.tasks, t->id)) r->has_all_rows = false; /* it was assigned again meanwhile */
    rec__cancel_wakeups(r, t);
    rec__leave_app(r, t);
    mem_free(map_del(&r->tasks, t->id));
}

static int add_all_stored_tasks(struct rec *r) {
    const char *id;
    void *st;
    int e = 0;
    for (size_t i = 0; e == 0 && map_next(r->in.tasks, &i, &id, &st);) e = add_task(r, id, st);
    return e;
}

static int add_changed_tasks(struct rec *r) {
    int e = 0;
    for (uint64_t n = r->journal_count; e == 0 && n < r->in.journal->count; n++) {
        const char *id = task_journal_at(r->in.journal, n);
        const struct astore_task *st = map_get(r->in.tasks, id);
        if (st) e = add_task(r, id, st);
    }
    return e;
}

/* A row for every task of the store and of the keeper's list; the only allocation of a step but the actions.
 * No other event makes one: it may be late, and of a task that is deleted. */
static int attach(struct rec *r, const struct rec_event *ev) {
    const bool knows_changes =
        r->has_all_rows && task_journal_reaches(r->in.journal, r->journal_count);
    int e = knows_changes ? add_changed_tasks(r) : add_all_stored_tasks(r);
    if (e < 0) return e;
    r->has_all_rows = true;
    r->journal_count = r->in.journal->count;

    for (size_t i = 0; e == 0 && ev->kind == REC_EV_LISTED && i < ev->n_list; i++)
        e = add_task(r, ev->list[i].task, NULL);
    return e;
}

static void note_newest_entries(struct rec *r, const struct rec_event *ev) {
    for (size_t i = 0; i < ev->n_list; i++) {
        const struct rec_entry *e = &ev->list[i];
        struct task *t = map_get(&r->tasks, e->task);
        const struct rec_entry *best = t->listed;
        if (!best || e->boot > best->boot || (e->boot == best->boot && e->attempt > best->attempt))
            t->listed = e;
    }
}

static void relisted(struct rec *r, struct task *t, const struct rec_entry *e) {
    t->pending &= ~(unsigned) (TASK_PENDING_START | TASK_PENDING_CLIENT | TASK_PENDING_CLOSE);
    t->run.signalled = false;
    const struct rec_entry *mine = e && e->boot == t->boot && e->attempt == t->attempt ? e : NULL;
    bool alive_states = t->state >= TASK_RUNNING && t->state <= TASK_STOPPING;
    if (t->state == TASK_STARTING && mine) {
        rec__handle_container_start(r, t, mine);
        if (mine->ended) rec__handle_container_exit(r, t, mine);
    } else if (alive_states && (!mine || mine->ended)) {
        rec__handle_container_exit(r, t, mine);
    }
    if (e && e->closed && t->state >= TASK_CLOSING && t->state <= TASK_FINAL &&
        (!mine || mine->ended))
        t->closed = true;
}

static void on_listed(struct rec *r, struct task *t, const struct rec_entry *e) {
    if (t->state != TASK_NEW)
        relisted(r, t, e);
    else if (t->st || e)
        rec__derive_initial_state(r, t, e);
}

static void on_prepared(struct rec *r, struct task *t, const struct rec_event *ev) {
    t->pending &= ~(unsigned) TASK_PENDING_PREPARE;
    t->run.made = MADE_PREPARED;
    if (ev->text) snprintf(t->command, sizeof t->command, "%s", ev->text);
    make_tellable(t->command);
    if (t->state != TASK_PREPARING) {
        rec__discard_prepared(r, t);
        return;
    }
    t->run.health = ev->health;
    t->run.setup_blocked = false;
    t->reason[0] = 0; /* what has held it up is over */
}

/* A setup that has worked before may work again: a device or a file server can be late after a
 * reboot. Giving up would be final, because the scheduler does not replace a failed task. */
static void retry_restart_setup(struct rec *r, struct task *t, const struct rec_event *ev,
                                bool new_reason) {
    struct attempt *run = &t->run;
    if (!run->blocked_after_ms || (ev->moves && new_reason))
        run->blocked_after_ms = r->now_ms + REC_PREPARE_MS;
    bool blocked = !ev->retry || r->now_ms >= run->blocked_after_ms;
    if (new_reason || blocked != run->setup_blocked) rec__act(r, REC_STATUS, t, 0);
    run->setup_blocked = blocked;
    run->prepare_until_ms = 0; /* each try has its own deadline */
    run->not_before_ms = r->now_ms + (blocked ? REC_BLOCKED_RETRY_MS : REC_RETRY_MS);
    rec__set_task_state(r, t, TASK_WAITING, "retry");
}

static void on_prepare_failed(struct rec *r, struct task *t, const struct rec_event *ev) {
    t->pending &= ~(unsigned) TASK_PENDING_PREPARE;
    if (t->state != TASK_PREPARING) return;
    bool news = !str_eq(t->reason, ev->text);
    rec__set_reason(t, "%s", ev->text);
    if (t->ran && !rec__never_again(t) && !t->st->spec->spec->oneoff) {
        retry_restart_setup(r, t, ev, news);
        return;
    }
    if (ev->moves && news) t->run.prepare_until_ms = r->now_ms + REC_PREPARE_MS;
    if (ev->retry && r->now_ms < t->run.prepare_until_ms) {
        if (news) rec__act(r, REC_STATUS, t, 0);
        t->run.not_before_ms = r->now_ms + REC_RETRY_MS;
        rec__set_task_state(r, t, TASK_WAITING, "retry");
        return;
    }
    rec__set_final_result(r, t, t->ran ? ORLOP__TASK_STATE__FAILED : ORLOP__TASK_STATE__REJECTED,
                          TASK_SAVING);
}

static void on_start_failed(struct rec *r, struct task *t, const struct rec_event *ev) {
    enum { DISK_FULL_RETRY_MS = 5000 }; /* each attempt adds to the stores on that disk */
    if (t->state != TASK_STARTING) return;
    if (ev->error == -EALREADY) { /* an earlier request of the same attempt */
        rec__act(r, REC_RELIST, NULL, 0);
        return;
    }
    t->pending &= ~(unsigned) TASK_PENDING_START;
    if (ev->error == -EBUSY)
        rec__discard_prepared(r, t); /* it may not have been sent, and has its mounts */
    t->run.made = MADE_NOTHING;
    if (ev->error == -ESHUTDOWN) {
        rec__set_reason(t, "was stopped");
        rec__set_task_state(r, t, TASK_CLOSING, "closed");
        return;
    }
    if (ev->error == -EBUSY) { /* what is left of the last attempt has not quite ended */
        t->run.not_before_ms = r->now_ms + REC_BACKOFF_MIN_MS;
        rec__set_task_state(r, t, TASK_WAITING, "busy");
        return;
    }
    rec__set_reason(t, "%s: %s", ev->phase, ev->text);
    /* Whose namespace it shares has ended meanwhile; or a snapshot's memory was not loaded, which no later attempt gets. */
    if (ev->error == -ESRCH || str_eq(ev->phase, "memory")) {
        rec__next_attempt(r, t, REC_BACKOFF_MIN_MS);
        return;
    }
    /* Nothing has run, so a full disk is no verdict on the program. A one-off reports it to its client instead. */
    if (ev->error == -ENOSPC && str_eq(ev->phase, "log") && !t->st->spec->spec->oneoff) {
        rec__next_attempt(r, t, DISK_FULL_RETRY_MS);
        return;
    }
    bool exec = str_eq(ev->phase, "exec");
    t->run.exited = t->run.exit_known = true;
    t->run.exit_code = !exec                  ? EXIT_NOT_STARTED
                       : ev->error == -ENOENT ? EXIT_NOT_FOUND
                                              : EXIT_NOT_EXECUTABLE;
    bool hopeless = !t->ran && (exec || str_eq(ev->phase, "user"));
    if (hopeless)
        rec__set_final_result(r, t, ORLOP__TASK_STATE__FAILED, TASK_SAVING);
    else
        rec__apply_restart_policy(r, t, 0);
}

/* Its health would not be known for as long as it runs: tried until it is over. */
static void on_described(struct rec *r, struct task *t, const struct rec_event *ev) {
    if (t->run.made != MADE_DESCRIBING || ev->attempt != t->attempt) return;
    t->run.made = ev->error ? MADE_NOTHING : MADE_DESCRIBED;
    if (ev->error)
        t->run.describe_after_ms = r->now_ms + REC_RETRY_MS;
    else if (t->state == TASK_RUNNING && !t->run.freezing)
        rec__act(r, REC_PROBE, t, 0);
}

static void on_health(struct rec *r, struct task *t, const struct rec_event *ev) {
    if (t->state != TASK_RUNNING || ev->attempt != t->attempt) return;
    bool changed = t->run.health != ev->health;
    t->run.health = ev->health;
    if (t->run.health == ORLOP__HEALTH__HEALTH_HEALTHY) t->was_healthy = false;
    snprintf(t->run.health_output, sizeof t->run.health_output, "%s", ev->text ? ev->text : "");
    make_tellable(t->run.health_output);
    if (!changed) return;
    rec__act(r, REC_NOTE, t, 0);
    rec__act(r, REC_STATUS, t, 0);
}

static void on_oom(struct rec *r, struct task *t, const struct rec_event *ev) {
    if (t->state != TASK_RUNNING || ev->attempt != t->attempt || ev->idx == t->run.oom_kills)
        return;
    t->run.oom_kills = ev->idx;
    t->run.oom = true;
    rec__set_reason(t, "%s: the kernel killed %llu process%s in the container",
                    ev->shortage ? MEMORY_SHORTAGE_REASON : "out of memory",
                    (unsigned long long) ev->idx, ev->idx == 1 ? "" : "es");
    rec__act(r, REC_STATUS, t, 0);
}

static void on_ports(struct rec *r, struct task *t, const struct rec_event *ev) {
    if (t->state != TASK_RUNNING || ev->attempt != t->attempt) return;
    if (memcmp(&t->run.ports, &ev->ports, sizeof t->run.ports) == 0) return;
    t->run.ports = ev->ports;
    rec__act(r, REC_STATUS, t, 0);
}

/* Its reason, while it runs, is what does not go well beside it; out of memory says more. */
static void on_log_trouble(struct rec *r, struct task *t, const struct rec_event *ev) {
    if (t->state != TASK_RUNNING || t->run.oom || str_eq(t->reason, ev->text)) return;
    rec__set_reason(t, "%s", ev->text);
    rec__act(r, REC_STATUS, t, 0);
}

static void on_frozen(struct rec *r, struct task *t, const struct rec_event *ev) {
    if (t->state != TASK_RUNNING || !t->run.freezing || ev->attempt != t->attempt) return;
    t->run.paused = !*ev->text;
    if (!t->run.paused) t->run.freeze_check_ms = r->now_ms + REC_RETRY_MS;
    if (!t->run.paused && str_eq(t->reason, ev->text)) return;
    rec__set_reason(t, "%s", ev->text);
    rec__act(r, REC_STATUS, t, 0);
}

/* Any other reason is more important than a failure to suspend. */
static void on_suspended(struct rec *r, struct task *t, const struct rec_event *ev) {
    static const char prefix[] = "cannot be suspended: ";
    if (t->state != TASK_RUNNING || ev->attempt != t->attempt) return;
    bool new_reason = *ev->text ? !*t->reason : str_starts(t->reason, prefix);
    if (!new_reason && t->run.suspended == (ev->idx != 0)) return;
    if (new_reason) rec__set_reason(t, "%s%s", *ev->text ? prefix : "", ev->text);
    t->run.suspended = ev->idx != 0;
    rec__act(r, REC_STATUS, t, 0);
}

static void on_hook_failed(struct task *t, const struct rec_event *ev) {
    if (t->state != TASK_RUNNING || ev->attempt != t->attempt) return;
    t->run.hook_failed = true;
    rec__set_reason(t, "%s", ev->text);
}

static void on_saved(struct rec *r, struct task *t) {
    t->pending &= ~(unsigned) TASK_PENDING_SAVE;
    if (t->state == TASK_SAVING)
        rec__set_task_state(r, t, TASK_FINAL, "saved");
    else if (t->state == TASK_RELEASING)
        rec__set_task_state(r, t, TASK_GONE, "saved");
}

static void on_clean_failed(struct rec *r, struct task *t, const struct rec_event *ev) {
    t->pending &= ~(unsigned) TASK_PENDING_CLEAN;
    t->run.clean_after_ms = r->now_ms + REC_RETRY_MS;
    if (t->state != TASK_FINAL) return;
    char text[ERR_TEXT_MAX];
    snprintf(text, sizeof text, "%s", ev->text);
    if (r->trace) r->trace(r->trace_ctx, t, "final", "final", text);
}

static void on_task_event(struct rec *r, struct task *t, const struct rec_event *ev) {
    switch (ev->kind) {
    case REC_EV_PREPARED:
        on_prepared(r, t, ev);
        return;
    case REC_EV_PREPARE_FAILED:
        on_prepare_failed(r, t, ev);
        return;
    case REC_EV_DEFERRED:
        t->pending &= ~(unsigned) TASK_PENDING_PREPARE;
        t->run.made = MADE_DEFERRED;
        return;
    case REC_EV_NO_CLIENT:
        t->pending = (t->pending & ~(unsigned) TASK_PENDING_START) | TASK_PENDING_CLIENT;
        return;
    case REC_EV_CLIENT:
        t->pending &= ~(unsigned) TASK_PENDING_CLIENT;
        return;
    case REC_EV_DESCRIBED:
        on_described(r, t, ev);
        return;
    case REC_EV_PRE_STOP_OVER:
        if (ev->attempt == t->attempt) t->run.pre_stop = PRE_STOP_OVER;
        return;
    case REC_EV_STARTED:
        if (t->state == TASK_STARTING && ev->attempt == t->attempt)
            rec__handle_container_start(r, t, &ev->list[0]);
        return;
    case REC_EV_START_FAILED:
        on_start_failed(r, t, ev);
        return;
    case REC_EV_EXITED:
        if (ev->list[0].boot == t->boot && ev->list[0].attempt == t->attempt)
            rec__handle_container_exit(r, t, &ev->list[0]);
        return;
    case REC_EV_CLOSED:
        t->pending &= ~(unsigned) TASK_PENDING_CLOSE;
        t->closed = true;
        return;
    case REC_EV_CLEANED:
        t->pending &= ~(unsigned) TASK_PENDING_CLEAN;
        t->dirty = t->dirty_too;
        t->dirty_too = 0;
        return;
    case REC_EV_CLEAN_FAILED:
        on_clean_failed(r, t, ev);
        return;
    case REC_EV_SAVED:
        on_saved(r, t);
        return;
    case REC_EV_DRAINED:
        if (t->state == TASK_DRAINING) rec__set_task_state(r, t, TASK_STOPPING, "drained");
        return;
    case REC_EV_HEALTH:
        on_health(r, t, ev);
        return;
    case REC_EV_OOM:
        on_oom(r, t, ev);
        return;
    case REC_EV_PORTS:
        on_ports(r, t, ev);
        return;
    case REC_EV_LOG_TROUBLE:
        on_log_trouble(r, t, ev);
        return;
    case REC_EV_HOOK_FAILED:
        on_hook_failed(t, ev);
        return;
    case REC_EV_FROZEN:
        on_frozen(r, t, ev);
        return;
    case REC_EV_SUSPENDED:
        on_suspended(r, t, ev);
        return;
    case REC_EV_COMMITTED:
        if (t->state == TASK_GONE && ev->gone && ev->state == t->end) t->committed = true;
        return;
    case REC_EV_DELETED:
        ensure(t->state == TASK_DELETING && !task_has_parts(t));
        delete_task(r, t);
        return;
    case REC_EV_DELETE_FAILED: /* tried again, e.g. by the next keeper */
        t->deadline_ms = r->now_ms + REC_RETRY_MS;
        return;
    case REC_EV_SET:
    case REC_EV_VIEW:
    case REC_EV_RESUME:
    case REC_EV_LISTED:
    case REC_EV_KEEPER_LOST:
    case REC_EV_LEASE:
    case REC_EV_HALT:
    case REC_EV_TICK:
        return;
    }
}

/* What an event of the whole node means for T. */
static void on_node_event(struct rec *r, struct task *t, const struct rec_event *ev) {
    if (ev->kind == REC_EV_SET && t->state == TASK_NEW && t->st && r->keeper_up)
        rec__derive_initial_state(r, t, NULL);
    /* A drain waits for the network view, and then for the proxy. */
    if (ev->kind == REC_EV_VIEW || ev->kind == REC_EV_RESUME) t->run.drain_check_ms = 0;
    if (ev->kind == REC_EV_LISTED) on_listed(r, t, steal_ptr(&t->listed));
    if (ev->kind == REC_EV_RESUME && t->run.made == MADE_DEFERRED) t->run.made = MADE_NOTHING;
}

/* After a reconnection, the scheduler confirms the status of every task. */
static bool changes_nothing(const struct task *t, const struct rec_event *ev) {
    return ev->kind == REC_EV_COMMITTED && t->state != TASK_GONE;
}

static void dispatch_task_event(struct rec *r, const struct rec_event *ev) {
    struct task *t = map_get(&r->tasks, ev->task);
    if (!t || changes_nothing(t, ev)) return;

    rec__wake_task(r, t);
    rec__wake_waiters(r, t, t->state);
    on_task_event(r, t, ev);
}

/* Whether T already is what its assignment says, and waits for nothing. Most tasks are, at any update of the node. */
static bool is_at_rest(const struct task *t) {
    const struct astore_task *st = t->st;
    if (!st || !st->in_set || st->amended || t->wakeup.n_waits) return false;
    if (t->state == TASK_GONE) return true;

    bool has_orders =
        st->orders.signals != t->signals || st->orders.pause_attempt || t->run.freezing;
    return t->state == TASK_RUNNING && st->want == ORLOP__WANT__WANT_RUN && !has_orders;
}

static void dispatch_to_unsettled_tasks(struct rec *r, const struct rec_event *ev) {
    list_each_safe (it, &r->unsettled) {
        struct task *t = list_entry(it, struct task, wakeup.unsettled);
        if (is_at_rest(t) && list_empty(&t->wakeup.due))
            list_del(it);
        else
            rec__wake_task(r, t);
    }
    list_each (it, &r->unsettled)
        on_node_event(r, list_entry(it, struct task, wakeup.unsettled), ev);
}

static void dispatch_to_all_tasks(struct rec *r, const struct rec_event *ev) {
    void *t;
    for (size_t i = 0; map_next(&r->tasks, &i, NULL, &t);) rec__wake_task(r, t);
    for (size_t i = 0; map_next(&r->tasks, &i, NULL, &t);) on_node_event(r, t, ev);
}

static void dispatch_node_event(struct rec *r, const struct rec_event *ev) {
    if (ev->kind == REC_EV_LISTED) note_newest_entries(r, ev);
    if (ev->kind == REC_EV_SET) r->knows_takers = false;
    if (ev->kind == REC_EV_SET) r->taker_searches = 0;
    if (ev->kind == REC_EV_VIEW) r->view_idx = ev->idx;
    if (ev->kind == REC_EV_LISTED) r->keeper_up = true;
    if (ev->kind == REC_EV_KEEPER_LOST) r->keeper_up = false;
    if (ev->kind == REC_EV_LEASE) {
        r->leased = ev->idx == 1;
        r->lease_end_ms = r->now_ms - ev->expired_ms;
    }
    if (ev->kind == REC_EV_HALT && !r->halting) r->hurry_ms = r->now_ms + REC_HALT_MS;
    if (ev->kind == REC_EV_HALT) r->halting = true;

    const bool is_update = (ev->kind == REC_EV_SET || ev->kind == REC_EV_VIEW) && !r->halting;
    if (is_update)
        dispatch_to_unsettled_tasks(r, ev);
    else
        dispatch_to_all_tasks(r, ev);
    if (r->halting) rec__recount_dependants(r);
}

static int reserve(struct rec *r, struct rec_actions *out) {
    return array_grow(&out->v, &out->cap, (map_len(&r->tasks) + 1) * REC__ACTIONS_PER_TASK);
}

int rec_step(struct rec *r, const struct rec_event *ev, struct rec_actions *out) {
    out->n = 0;
    const bool is_node_event = !ev->task && ev->kind != REC_EV_TICK;
    int e = is_node_event ? attach(r, ev) : 0;
    if (e == 0) e = reserve(r, out);
    if (e < 0) return e;

    r->out = out;
    r->now_ms = ev->now_ms;
    if (ev->task) dispatch_task_event(r, ev);
    if (is_node_event) dispatch_node_event(r, ev);
    /* Thousands of tasks can respond at once, and each may wake the same waiters. */
    if (!ev->more || !ev->task) rec__advance_due_tasks(r);
    r->out = NULL;
    return 0;
}

void rec_init(struct rec *r, const struct rec_input *in, rec_trace_cb trace, void *ctx) {
    *r = (struct rec){.in = *in, .lease_end_ms = INT64_MIN, .trace = trace, .trace_ctx = ctx};
    list_init(&r->due);
    list_init(&r->unsettled);
    list_init(&r->slot_waiters);
}

void rec_fini(struct rec *r) {
    void *value;
    for (size_t i = 0; map_next(&r->tasks, &i, NULL, &value);) mem_free(value);
    map_fini(&r->tasks);
    mem_free(r->timers.v);
    rec__free_apps(r);
}

struct task *rec_task(const struct rec *r, const char *id) {
    return map_get(&r->tasks, id);
}

size_t rec_strays(const struct rec *r) {
    size_t n = 0;
    void *value;
    for (size_t i = 0; map_next(&r->tasks, &i, NULL, &value);) {
        const struct task *t = value;
        n += !t->st;
    }
    return n;
}

bool rec_halted(const struct rec *r) {
    void *value;
    for (size_t i = 0; map_next(&r->tasks, &i, NULL, &value);) {
        const struct task *t = value;
        bool over = t->state == TASK_GONE || t->state == TASK_DELETING ||
                    (t->state == TASK_HALTED && !t->dirty);
        if (!over || t->pending & TASK_PENDING_PREPARE) return false;
    }
    return r->keeper_up;
}
