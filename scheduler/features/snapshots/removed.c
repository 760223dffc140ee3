// SPDX-License-Identifier: Apache-2.0
#include "removed.h"

#include <stdio.h>

#include "create.h"
#include "proto/base/log.h"
#include "scheduler/api/describe.h"
#include "scheduler/fanout/operation.h"
#include "scheduler/features/snapshots/state/removed_keep.h"
#include "scheduler/problems/derive.h"
#include "snap_gc.h"

enum {
    REMOVED_AT_ONCE = 16, /* attempts, not counting those that wait for a retry */
    REMOVED_RETRY_MS = 250,
    REMOVED_RETRY_MAX_MS = 30000,
    REMOVED_TIMEOUT_HOURS = 12,
    REMOVED_PROBLEM_MS = 10000,
};

struct removed_op {
    struct operation op;
    char app[TENANT_FULL_MAX];
    struct choice choice;
    Orlop__EntrySnapAdd entry;
    struct create_capture capture;
    bool is_attempting; /* `choice` is set, and its nodes collect no garbage */
    int64_t retry_ms;
    struct err failure; /* of the last attempt */
};

static struct removed_op *removed_of(struct operation *op) {
    return container_of(op, struct removed_op, op);
}

/* A task of APP that can be saved now, or NULL. */
static const struct task *first_unsaved_task(const struct state *s, const char *app) {
    map_each (const struct task, t, &s->unsaved_tasks)
        if (removed_can_save(t) && str_eq(t->service->app->name, app)) return t;
    return NULL;
}

/* --- one attempt --- */

static void end_attempt(struct removed_op *o) {
    struct snapshots *x = snapshots_of(o->op.sched);
    const char *node;
    if (!o->is_attempting) return;
    create_capture_cancel(&o->capture);
    for (size_t i = 0; map_next(&o->choice.nodes, &i, &node, NULL);)
        snap_gc_release(x, node, o->app, true);
    selection_fini(&o->choice);
    o->is_attempting = false;
    x->n_removal_attempts--;
}

static int check_snapshot_was_recorded(struct operation *op) {
    struct removed_op *o = removed_of(op);
    const struct task *t = state_task(&op->sched->state, o->entry.saved_tasks[0]->task);
    return t && t->unsaved ? err_say(&op->err, -EAGAIN, "the snapshot could not be recorded")
                           : OP_DONE;
}

static int propose_removed_data_snapshot(struct operation *op) {
    struct removed_op *o = removed_of(op);
    Orlop__EntrySnapAdd *e = &o->entry;
    if (!e->snap->n_parts) {
        e->snap = NULL;
        e->manifest = NULL;
    }
    int r = e->snap ? create_check_snapshot_entry(&op->sched->state, e, NULL, &op->err) : 0;
    return r < 0 ? r : op_propose(op, ORLOP__ENTRY__WHAT_SNAP_ADD, e, check_snapshot_was_recorded);
}

static int name_snapshot(struct removed_op *o) {
    struct sched *s = o->op.sched;
    Orlop__Snap *m = &o->choice.snap;
    m->moment_unix_ms = sched_now_ms(s);
    m->name = create_unique_snapshot_name(&o->choice.arena, &s->state, o->app, "removed",
                                          m->moment_unix_ms);
    m->id = str_hash(o->app, strlen(o->app)) ^ s->state.applied_idx;
    return o->choice.arena.exhausted ? -ENOMEM : 0;
}

static int back_off(struct operation *op);

static int capture_removed_task_data(struct operation *op) {
    struct removed_op *o = removed_of(op);
    struct snapshots *x = snapshots_of(op->sched);
    const struct task *first = first_unsaved_task(&op->sched->state, o->app);
    const char *node;
    if (!first) return OP_DONE;
    if (x->n_removal_attempts >= REMOVED_AT_ONCE)
        return op_delay(op, REMOVED_RETRY_MS, capture_removed_task_data);
    op->on_error = back_off;
    o->is_attempting = true;
    x->n_removal_attempts++;
    int r = removed_select_snapshot_data(first, &o->choice, &o->entry);
    for (size_t i = 0; map_next(&o->choice.nodes, &i, &node, NULL);) snap_gc_hold(x, node, o->app);
    if (r < 0 || name_snapshot(o) < 0) return err_say(&op->err, -ENOMEM, "out of memory");
    if (!map_len(&o->choice.nodes)) return propose_removed_data_snapshot(op);
    return create_capture_begin(&o->capture, op, &o->choice, &o->entry,
                                propose_removed_data_snapshot);
}

static int back_off(struct operation *op) {
    struct removed_op *o = removed_of(op);
    end_attempt(o);
    if (!str_eq(o->failure.text, op->err.text))
        log_warn("snapshot.removed", "app=%s error=\"%s\" next=\"retry\"", o->app, op->err.text);
    o->failure = op->err;

    o->retry_ms = o->retry_ms ? 2 * o->retry_ms : REMOVED_RETRY_MS;
    if (o->retry_ms > REMOVED_RETRY_MAX_MS) o->retry_ms = REMOVED_RETRY_MAX_MS;
    return op_delay(op, o->retry_ms, capture_removed_task_data);
}

static void finish_removed_op(struct operation *op) {
    struct removed_op *o = removed_of(op);
    end_attempt(o);
    map_del(&snapshots_of(op->sched)->removals, o->app);
    if (op->sched->ready) sched__wake_loop(op->sched);
}

void removed_start_pending_snapshots(struct snapshots *x) {
    static const struct op_kind kind = {.size = sizeof(struct removed_op),
                                        .action_hours = REMOVED_TIMEOUT_HOURS,
                                        .finish = finish_removed_op};
    const struct app *waiting = NULL;
    map_each (struct removed_op, o, &x->removals)
        if (!o->op.cancelled && !first_unsaved_task(&x->sched->state, o->app))
            op_cancel(&o->op, -ECANCELED, "nothing is left to save");
    map_each (const struct task, t, &x->sched->state.unsaved_tasks) {
        const struct app *a = t->service->app;
        if (a == waiting || !removed_can_save(t) || map_get(&x->removals, a->name)) continue;
        if (removed_more_tasks_are_ending(a)) {
            waiting = a;
            continue;
        }
        struct removed_op *o = op_new(x->sched, &kind, NULL);
        snprintf(o->app, sizeof o->app, "%s", a->name);
        if (map_set(&x->removals, o->app, o) < 0) sched_die("out of memory");
        op_run(&o->op, capture_removed_task_data);
    }
}

/* --- for clients --- */

static const char *last_save_error(const struct sched *s, const struct task *t) {
    const struct removed_op *o = map_get(&snapshots_of(s)->removals, t->service->app->name);
    return o && o->failure.code && t->node && t->node->up ? o->failure.text : NULL;
}

char *removed_describe_save_failure(struct describe *d, const struct task *t) {
    char name[STATE_NAME_MAX];
    const char *failure = d->sched ? last_save_error(d->sched, t) : NULL;
    if (!failure) return NULL;
    return describe_printf(d,
                           "cannot save the data of %s as a snapshot: %s. Fix that, or delete the "
                           "data with `orlop data rm %s`",
                           state_task_name(t, name), failure, t->id);
}

void removed_report_save_failures(struct sched *s, const struct problem_sink *to) {
    char name[STATE_NAME_MAX], remedy[ERR_TEXT_MAX];
    map_each (const struct task, t, &s->state.unsaved_tasks) {
        const char *failure = last_save_error(s, t);
        if (!failure) continue;
        snprintf(remedy, sizeof remedy, "fix that, or delete the data with `orlop data rm %s`",
                 t->id);
        const struct finding f = {.kind = PROBLEM_DATA_UNSAVED,
                                  .node = t->node->name,
                                  .service = t->service,
                                  .delay_ms = REMOVED_PROBLEM_MS,
                                  .remedy = remedy};
        problem_report(to, f, "cannot save the data of the old container %s as a snapshot: %s",
                       state_task_name(t, name), failure);
    }
}
