// SPDX-License-Identifier: Apache-2.0
#include "path_check.h"

#include "scheduler/fanout/operation.h"
#include "scheduler/features/snapshots/state/pb_list.h"

enum { PATH_CHECK_TIMEOUT_MS = 8000 };

struct path_check {
    struct operation op;
    Orlop__Swap *swap;
    Orlop__SnapRollbackPlan *plan;
    size_t next_fill;
};

static int respond_with_restore_plan(struct operation *op) {
    bus_respond_pb(op->client, &container_of(op, struct path_check, op)->plan->base);
    return OP_DONE;
}

static int lookup_failed(struct operation *op) {
    if (op->err.code == -ENOENT) return -ENOENT;
    op->err = (struct err){0};
    return respond_with_restore_plan(op);
}

static op_step check_next_restore_path;

static int look_up_path(struct path_check *x, Orlop__SwapFill *f) {
    struct operation *op = &x->op;
    Orlop__NodeSwapRequest q = ORLOP__NODE_SWAP_REQUEST__INIT;
    q.step = ORLOP__NODE_SWAP_REQUEST__STEP__CHECK;
    q.app = x->swap->app;
    /* A node runs one request per ID, which bounds its queue. The IDs of users' swaps are odd. */
    q.id = str_hash(q.app, strlen(q.app)) << 1;
    q.fills = &f;
    q.n_fills = 1;
    for (size_t i = 0; i < f->n_from; i++) {
        if (node_call_start(op->sched, f->from[i], ORLOP__SNAPSHOT_METHOD__NODE_SWAP, &q.base,
                            &op_call_ops, op, &op->call) < 0)
            continue;
        node_call_set_timeout(op->sched, op->call, PATH_CHECK_TIMEOUT_MS);
        op->on_error = lookup_failed;
        return op_await(op, check_next_restore_path);
    }
    return respond_with_restore_plan(op);
}

static int check_next_restore_path(struct operation *op) {
    struct path_check *x = container_of(op, struct path_check, op);
    if (!x->swap || !x->plan) return err_say(&op->err, -ENOMEM, "out of memory");
    while (x->next_fill < x->swap->n_fills) {
        Orlop__SwapFill *f = x->swap->fills[x->next_fill++];
        if (*f->subpath) return look_up_path(x, f);
    }
    x->plan->path_checked = true;
    return respond_with_restore_plan(op);
}

void path_check_respond(struct sched *s, struct bus_stream *stream, const Orlop__Swap *w,
                        const Orlop__SnapRollbackPlan *plan) {
    static const struct op_kind kind = {.size = sizeof(struct path_check),
                                        .arena_bytes = PB_LIST_BUDGET_BYTES};
    struct path_check *x = op_new(s, &kind, stream);
    x->swap = arena_copy(&x->op.arena, &w->base);
    x->plan = arena_copy(&x->op.arena, &plan->base);
    op_run(&x->op, check_next_restore_path);
}
