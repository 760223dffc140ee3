// SPDX-License-Identifier: Apache-2.0
#include "request.h"

#include "proto/base/clock.h"

enum {
    REQUEST_BYTES = 1 << 20,
    PROPOSALS_MAX = 32, /* a proposal is rejected only if another change came first */
};

static int run_decider_step(struct operation *op);

static int act_on_decision(struct sandbox_request *r, struct sandbox_plan *p, int decision) {
    static const Orlop__Empty empty = ORLOP__EMPTY__INIT;
    struct operation *op = &r->op;
    if (decision < 0) return decision;
    if (p->arena->exhausted) return err_say(&op->err, -ENOMEM, "out of memory");
    if (decision == DECIDED_WAIT) return sandbox_driver_await(&r->wait, run_decider_step);
    if (decision == DECIDED_WAIT_FOR_NODE)
        return op_delay(op, SANDBOX_ACK_POLL_MS, run_decider_step);
    if (decision == DECIDED_RESPOND) {
        bus_respond_pb(op->client, r->response ? r->response : &empty.base);
        return OP_DONE;
    }
    if (r->proposals++ == PROPOSALS_MAX)
        return err_say(&op->err, -EAGAIN, "other requests keep changing the sandbox; retry");
    return op_propose(op, ORLOP__ENTRY__WHAT_SANDBOX, &p->change, run_decider_step);
}

static int run_decider_step(struct operation *op) {
    struct sandbox_request *r = container_of(op, struct sandbox_request, op);
    struct sandbox_plan plan;
    SCOPED_ARENA(a, SANDBOX_PLAN_BYTES);
    if (op->sched->restoring)
        return err_say(&op->err, -EAGAIN, "a backup is being restored; retry");
    plan_init_sandbox(&plan, &op->sched->state, &a, sched_now_ms(op->sched));
    struct err why = {0};
    const int decision = r->decide(r, &plan, &why);
    if (decision < 0) op->err = why;
    return act_on_decision(r, &plan, decision);
}

static void stop_waiting(struct operation *op) {
    list_del(&container_of(op, struct sandbox_request, op)->wait.link);
}

void sandbox_request_begin(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *wish,
                           const Orlop__RequestId *id, sandbox_decider *decide) {
    static const struct op_kind kind = {.size = sizeof(struct sandbox_request),
                                        .arena_bytes = REQUEST_BYTES,
                                        .finish = stop_waiting};
    struct sandbox_request *r = op_new(s, &kind, stream);
    list_init(&r->wait.link);
    r->wait.op = &r->op;
    r->decide = decide;
    r->began_ms = clock_mono_ms();
    run_make_id(id, r->id);
    if ((r->wish = arena_copy(&r->op.arena, wish)) != NULL)
        op_run(&r->op, run_decider_step);
    else
        op_cancel(&r->op, -E2BIG, "the request is too large");
}
