// SPDX-License-Identifier: Apache-2.0
/* Runs a long operation on the leader as a chain of steps. Each step starts one asynchronous action and names the
 * next step, which then runs from a timer, never inside another callback. An operation is cancelled when leadership
 * ends, the state is restored, or its client disconnects; no step runs after that. Loop thread only.
 *
 * Work that the next leader must continue, such as a swap, is driven from the replicated state instead. */
#ifndef ORLOP_SCHEDULER_FANOUT_OPERATION_H
#define ORLOP_SCHEDULER_FANOUT_OPERATION_H

#include <errno.h>

#include "node_call.h"

enum { OP_DONE = 1 };

struct operation;

/* Returns 0 after starting an action, OP_DONE, or a negative errno with a message in `err`. */
typedef int op_step(struct operation *op);

struct op_kind {
    size_t size; /* of a struct that starts with struct operation */
    size_t arena_bytes;
    int action_hours; /* the timeout of op_await; 0: none */
    /* Optional. Called exactly once, and never while a proposal is pending, so the state shows whether it was applied.
     * It must cancel a pending action of op_await. `err` is the result for the client, and it may change that. */
    void (*finish)(struct operation *op);
};

struct operation {
    const struct op_kind *kind;
    struct sched *sched;
    struct arena arena;        /* if it is exhausted, the operation fails */
    struct bus_stream *client; /* may be NULL */
    op_step *on_error;         /* handles the next failure; NULL: it ends the operation */
    bool detached;             /* survives its client */
    bool cancelled;            /* it only waits for the result of a proposal */
    struct err err;
    char activity[ERR_TEXT_MAX];
    struct node_call *call; /* cancelled with the operation */

    /* Private */
    struct list link;
    op_step *next;
    struct timer timer;
    uint64_t leadership;
    unsigned restores;
    bool proposing, replaces_state;
};

/* Returns KIND's struct, zeroed after its first member. Continue with op_run. CLIENT may be NULL. */
void *op_new(struct sched *s, const struct op_kind *kind, struct bus_stream *client);
/* Runs the first step now. OP may be freed when this returns. */
void op_run(struct operation *op, op_step *step);
/* Replaces the client of a detached operation. */
void op_attach_client(struct operation *op, struct bus_stream *client);
/* The `closed` callback, for an operation that sets other callbacks on its client. CTX is the operation. */
void op_client_closed(void *ctx, struct bus_stream *stream, const struct err *err);
/* Not from OP's own steps. OP may be freed when this returns. */
void op_cancel(struct operation *op, int code, const char *reason);
void ops_cancel_outdated(struct sched *s);

/* Actions. Each returns what the calling step should return. */
must_use int op_delay(struct operation *op, int64_t ms, op_step *next);
must_use int op_propose(struct operation *op, Orlop__Entry__WhatCase what, void *body,
                        op_step *next);
must_use int op_propose_restore(struct operation *op, Orlop__EntryRestore *e, op_step *next);
/* For any other action: its callback calls op_resume. */
must_use int op_await(struct operation *op, op_step *next);
void op_resume(struct operation *op, const struct err *result);
/* For node_call_start, with the operation as its context: resumes it, and ignores responses. */
extern const struct node_call_ops op_call_ops;

#endif
