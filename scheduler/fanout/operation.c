// SPDX-License-Identifier: Apache-2.0
#include "operation.h"

#include "proto/base/mem.h"
#include "proto/model/write_outcome.h"

static void end_client_stream(struct operation *op, const struct err *result) {
    static const struct bus_stream_ops none = {0};
    struct bus_stream *client = steal_ptr(&op->client);
    if (!client) return;
    bus_stream_accept(client, &none, NULL);
    if (result->code)
        bus_fail(client, result->code, "%s", result->text);
    else
        bus_end(client);
}

static void end_op(struct operation *op) {
    list_del(&op->link);
    timer_stop(&op->timer);
    node_call_cancel(op->call);
    if (op->kind->finish) op->kind->finish(op);
    end_client_stream(op, &op->err);
    arena_fini(&op->arena);
    mem_free(op);
}

/* A pending entry may refer to data that only the operation protects from garbage collection. */
void op_cancel(struct operation *op, int code, const char *reason) {
    if (op->cancelled) return;
    op->cancelled = true;
    err_say(&op->err, code, "%s", reason);
    if (!op->proposing) end_op(op);
}

static bool cancel_if_outdated(struct operation *op) {
    const struct sched *s = op->sched;
    if (s->closing)
        op_cancel(op, -EAGAIN, "the scheduler is stopping; run the command again");
    else if (!s->ready || s->started_idx != op->leadership)
        op_cancel(op, -EAGAIN, "the leader has changed; run the command again");
    else if (s->restores > op->restores)
        op_cancel(op, -EAGAIN, "the cluster state was restored meanwhile");
    else
        return false;
    return true;
}

void ops_cancel_outdated(struct sched *s) {
    struct list unchecked; /* the end of one operation may end others */
    list_init(&unchecked);
    list_move_all(&unchecked, &s->operations);
    while (!list_empty(&unchecked)) {
        struct operation *op = list_entry(unchecked.next, struct operation, link);
        list_del(&op->link);
        list_add_tail(&s->operations, &op->link);
        cancel_if_outdated(op);
    }
}

void op_run(struct operation *op, op_step *step) {
    if (cancel_if_outdated(op)) return;
    int r = op->err.code;
    if (!r && !op->arena.exhausted) r = step(op);
    while (r < 0 && op->on_error && !op->arena.exhausted) {
        str_make_printable(op->err.text, "");
        r = steal_ptr(&op->on_error)(op);
    }
    op->err.code = r < 0 ? r : 0;
    if (op->arena.exhausted)
        op_cancel(op, -ENOMEM, "out of memory");
    else if (r)
        end_op(op);
}

static void run_next_step(void *ctx) {
    struct operation *op = ctx;
    op_run(op, op->next);
}

void op_client_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct operation *op = ctx;
    (void) err;
    op->client = NULL;
    if (!op->detached) op_cancel(op, -ECANCELED, "cancelled by the client");
}

void op_attach_client(struct operation *op, struct bus_stream *client) {
    static const struct bus_stream_ops ops = {.closed = op_client_closed};
    end_client_stream(op, &(struct err){-EBUSY, "another client now shows the progress"});
    op->client = client;
    bus_stream_accept(client, &ops, op);
}

void *op_new(struct sched *s, const struct op_kind *kind, struct bus_stream *client) {
    struct operation *op = mem_zalloc(kind->size);
    if (!op) sched_die("out of memory");
    *op = (struct operation){.kind = kind,
                             .sched = s,
                             .activity = "starting",
                             .leadership = s->started_idx,
                             .restores = s->restores};
    arena_init(&op->arena, kind->arena_bytes);
    list_add_tail(&s->operations, &op->link);
    if (client) op_attach_client(op, client);
    return op;
}

/* --- actions --------------------------------------------------------------------------------- */

void op_resume(struct operation *op, const struct err *result) {
    op->err = *result;
    timer_start(&op->timer, op->sched->loop, 0, run_next_step, op);
}

int op_delay(struct operation *op, int64_t ms, op_step *next) {
    op->next = next;
    timer_start(&op->timer, op->sched->loop, ms, run_next_step, op);
    return 0;
}

static void on_action_timeout(void *ctx) {
    struct operation *op = ctx;
    node_call_cancel(op->call);
    err_say(&op->err, -ETIMEDOUT, "timed out after %d hours: %s", op->kind->action_hours,
            op->activity);
    run_next_step(op);
}

int op_await(struct operation *op, op_step *next) {
    op->next = next;
    if (op->kind->action_hours)
        timer_start(&op->timer, op->sched->loop, op->kind->action_hours * INT64_C(3600000),
                    on_action_timeout, op);
    return 0;
}

static void on_op_call_done(void *ctx, const struct node_call *, const struct err *err) {
    op_resume(ctx, err);
}

const struct node_call_ops op_call_ops = {.done = on_op_call_done};

static int describe_log_error(struct err *err, int code) {
    return code == -ENOSPC ? err_say(err, code, "the disk with the scheduler's log is full")
                           : err_set(err, code, "cannot write to the scheduler's log");
}

static void on_op_entry_applied(void *ctx, int status, uint64_t) {
    struct operation *op = ctx;
    struct err result = {0};
    bool unknown = status == -ECONNABORTED;
    op->proposing = false;
    op->sched->restoring -= op->replaces_state;
    if (unknown) err_say(&op->err, -EAGAIN, WRITE_OUTCOME_TEXT);
    if (status < 0) describe_log_error(&result, status);
    if (unknown || op->cancelled)
        end_op(op);
    else
        op_resume(op, &result);
}

/* Needs no timeout: a leader that cannot commit steps down. */
int op_propose(struct operation *op, Orlop__Entry__WhatCase what, void *body, op_step *next) {
    int r = op->arena.exhausted ? -ENOMEM
                                : sched_propose_one(op->sched, what, body, on_op_entry_applied, op);
    if (r < 0) return describe_log_error(&op->err, r);
    op->proposing = true;
    op->replaces_state = false;
    op->next = next;
    return 0;
}

int op_propose_restore(struct operation *op, Orlop__EntryRestore *e, op_step *next) {
    const int r = sched_propose_restore(op->sched, e, on_op_entry_applied, op, &op->err);
    if (r < 0) return r;
    op->proposing = op->replaces_state = true;
    op->sched->restoring++;
    op->restores++;
    op->next = next;
    return 0;
}
