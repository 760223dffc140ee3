// SPDX-License-Identifier: Apache-2.0
/* The runner of long operations, with each kind of interruption before and after each kind of action.
 * The test provides the log and the bus. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/model/write_outcome.h"
#include "scheduler/fanout/operation.h"

static struct sched sched;
static struct {
    struct operation *op, *child;
    unsigned steps, finishes, responses, handled;
    Orlop__Entry__WhatCase what;
    sched_cb applied;
    struct err result;
} seen;
static struct node_call call;

void sched_die(const char *why) {
    puts(why);
    abort();
}

int sched_propose_restore(struct sched *s, Orlop__EntryRestore *e, sched_cb cb, void *ctx,
                          struct err *) {
    return sched_propose_one(s, ORLOP__ENTRY__WHAT_RESTORE, e, cb, ctx);
}

int sched_propose_one(struct sched *, Orlop__Entry__WhatCase, void *, sched_cb cb, void *) {
    seen.applied = cb;
    return 0;
}

void node_call_cancel(struct node_call *c) {
    if (c) *steal_ptr(&c->handle) = NULL;
}

void bus_stream_accept(struct bus_stream *, const struct bus_stream_ops *, void *) {
}

void bus_end(struct bus_stream *) {
    seen.responses++;
    assert_int_equal(seen.result.code, 0);
}

void bus_fail(struct bus_stream *s, int code, const char *fmt, ...) {
    (void) s, (void) fmt;
    seen.responses++;
    assert_int_equal(seen.result.code, code);
}

static void finish(struct operation *op) {
    assert_null(seen.applied);
    assert_null(call.handle);
    if (seen.child) op_cancel(steal_ptr(&seen.child), -ECANCELED, "its parent has ended");
    seen.finishes++;
    seen.result = op->err;
}

static const struct op_kind kind = {.size = sizeof(struct operation), .finish = finish};

static int last_step(struct operation *) {
    seen.steps++;
    return OP_DONE;
}

static int propose_step(struct operation *op) {
    seen.steps++;
    if (seen.what == ORLOP__ENTRY__WHAT_RESTORE) return op_propose_restore(op, NULL, last_step);
    return op_propose(op, seen.what, NULL, last_step);
}

static int call_step(struct operation *op) {
    seen.steps++;
    op->call = &call;
    call.handle = &op->call;
    return op_await(op, propose_step);
}

static int handle_error(struct operation *op) {
    seen.handled++;
    return op->err.code;
}

static int first_step(struct operation *op) {
    seen.steps++;
    op->on_error = handle_error;
    return op_delay(op, 0, call_step);
}

/* The events: the delay ends, the node responds, a step runs, the entry is applied, a step runs. */
enum { EVENTS_TO_PROPOSAL = 3, EVENTS = 5 };

static void next_event(void) {
    if (call.handle) {
        node_call_cancel(&call);
        op_call_ops.done(seen.op, &call, &(struct err){0});
    } else if (seen.applied) {
        sched.restores += seen.what == ORLOP__ENTRY__WHAT_RESTORE;
        steal_ptr (&seen.applied)(seen.op, 0, 1);
    } else {
        uv_run(sched.loop, UV_RUN_DEFAULT);
    }
}

static void run_events(int n) {
    while (n--) next_event();
}

static void start(void) {
    sched = (struct sched){.loop = uv_default_loop(), .ready = true, .started_idx = 7};
    list_init(&sched.operations);
    memset(&seen, 0, sizeof seen);
    seen.op = op_new(&sched, &kind, (struct bus_stream *) &seen);
    op_run(seen.op, first_step);
}

static void expect_end(unsigned steps, int code) {
    run_events(EVENTS);
    assert_int_equal(seen.steps, steps);
    assert_int_equal(seen.finishes, 1);
    assert_int_equal(seen.result.code, code);
    assert_true(list_empty(&sched.operations));
}

static void test_no_step_runs_after_an_interruption(void **) {
    enum { STEPS_DOWN, IS_REELECTED, IS_RESTORED, STOPS, LOSES_CLIENT, CAUSES };
    for (int i = 0; i < EVENTS * CAUSES * 2; i++) {
        int cause = i / EVENTS % CAUSES;
        start();
        run_events(i % EVENTS);
        unsigned steps = seen.steps;
        sched.ready = cause != STEPS_DOWN;
        sched.started_idx += cause == IS_REELECTED;
        sched.restores += cause == IS_RESTORED;
        sched.closing = cause == STOPS;
        if (cause == LOSES_CLIENT) op_client_closed(seen.op, NULL, NULL);
        if (i < EVENTS * CAUSES) { /* else the action completes before the loop notices */
            ops_cancel_outdated(&sched);
            assert_int_equal(seen.finishes, i % EVENTS != EVENTS_TO_PROPOSAL);
        }
        expect_end(steps, cause == LOSES_CLIENT ? -ECANCELED : -EAGAIN);
        assert_int_equal(seen.responses, cause != LOSES_CLIENT);
        assert_int_equal(seen.handled, 0);
    }
}

static void test_a_lost_proposal_has_an_unknown_outcome(void **) {
    start();
    run_events(EVENTS_TO_PROPOSAL);
    sched.ready = false;
    ops_cancel_outdated(&sched);
    steal_ptr (&seen.applied)(seen.op, -ECONNABORTED, 0);
    expect_end(3, -EAGAIN);
    assert_true(write_outcome_unknown(&seen.result));
}

static void test_a_full_log_goes_to_the_error_handler(void **) {
    start();
    run_events(EVENTS_TO_PROPOSAL);
    steal_ptr (&seen.applied)(seen.op, -ENOSPC, 0);
    expect_end(3, -ENOSPC);
    assert_int_equal(seen.handled, 1);
}

static void test_a_detached_restore_survives_its_client_and_its_own_entry(void **) {
    start();
    seen.what = ORLOP__ENTRY__WHAT_RESTORE;
    seen.op->detached = true;
    op_client_closed(seen.op, NULL, NULL);
    expect_end(4, 0);
    assert_int_equal(sched.restoring, 0);
}

static void test_one_operation_may_end_another(void **) {
    start();
    seen.child = op_new(&sched, &kind, NULL);
    sched.ready = false;
    ops_cancel_outdated(&sched);
    run_events(1);
    assert_int_equal(seen.finishes, 2);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_step_runs_after_an_interruption),
        cmocka_unit_test(test_a_lost_proposal_has_an_unknown_outcome),
        cmocka_unit_test(test_a_full_log_goes_to_the_error_handler),
        cmocka_unit_test(test_a_detached_restore_survives_its_client_and_its_own_entry),
        cmocka_unit_test(test_one_operation_may_end_another),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    return uv_loop_close(uv_default_loop()) < 0 || failed;
}
