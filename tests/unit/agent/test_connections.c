// SPDX-License-Identifier: Apache-2.0
/* When the agent has the kernel's table of connections walked, and for whom. Only a walk moves the clock. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <time.h>

#include "agent/network/conntrack.h"
#include "proto/base/buf.h"

static struct {
    struct core core;
    uv_loop_t loop;
    struct conntrack_queue *conns;
    long now_ms;
    struct buf happened;
} w;

static int note_walk(const char *kind, size_t n) {
    buf_printf(&w.happened, "%s %zu; ", kind, n);
    w.now_ms++;
    return 0;
}

// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names
int __wrap_clock_gettime(clockid_t clock, struct timespec *ret);
void __wrap_net_thread_queue(struct net_thread *k, struct net_thread_job *j);
int __wrap_net_connections(struct net *net, struct net_connections *v, size_t n, struct err *err);
int __wrap_net_forget(struct net *net, struct net_connections *v, size_t n, struct err *err);
void __wrap_core_task_event(struct core *c, enum rec_event_kind kind, const char *task);

int __wrap_clock_gettime(clockid_t, struct timespec *ret) {
    *ret = (struct timespec){.tv_sec = 1, .tv_nsec = w.now_ms * 1000000};
    return 0;
}

void __wrap_net_thread_queue(struct net_thread *, struct net_thread_job *j) {
    j->run(j, NULL);
    j->after(j);
}

int __wrap_net_connections(struct net *net, struct net_connections *, size_t n, struct err *err) {
    (void) net, (void) err;
    return note_walk("count", n);
}

int __wrap_net_forget(struct net *net, struct net_connections *, size_t n, struct err *err) {
    (void) net, (void) err;
    return note_walk("forget", n);
}

void __wrap_core_task_event(struct core *, enum rec_event_kind kind, const char *task) {
    assert_int_equal(kind, REC_EV_DRAINED);
    buf_printf(&w.happened, "%s drained; ", task);
}
// NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)

/* The one task of APP. FORGET nothing: a drain check. */
static void ask(const char *app, enum net_forget forget) {
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    Orlop__TaskAddress address = ORLOP__TASK_ADDRESS__INIT, *addresses = &address;
    address.address = (uint32_t) *app;
    task.task = task.app = app;
    task.addresses = &addresses;
    task.n_addresses = 1;
    if (forget == NET_FORGET_NOTHING)
        conntrack_queue_drain_check(w.conns, &task);
    else
        conntrack_queue_flush(w.conns, &task, forget);
}

static void expect(const char *happens) {
    buf_reset(&w.happened);
    assert_int_equal(uv_run(&w.loop, UV_RUN_DEFAULT), 0);
    assert_string_equal(buf_str(&w.happened), happens);
}

static void test_tenants_drains_wait_and_nothing_waits_for_them(void **) {
    assert_int_equal(uv_loop_init(&w.loop), 0);
    w.core.loop = &w.loop;
    buf_init(&w.happened, 1024);
    assert_int_equal(conntrack_queue_new(&w.core, NULL, &w.conns), 0);

    ask("a@x", NET_FORGET_NOTHING);
    ask("dead", NET_FORGET_ALL);
    expect("count 2; a@x drained; ");

    ask("a@x", NET_FORGET_NOTHING);
    ask("b@x", NET_FORGET_NOTHING);
    ask("dead", NET_FORGET_ALL);
    expect("forget 1; count 2; a@x drained; b@x drained; ");

    ask("a@x", NET_FORGET_NOTHING);
    ask("ours", NET_FORGET_NOTHING);
    expect("count 2; ours drained; a@x drained; ");

    ask("a@x", NET_FORGET_NOTHING);
    ask("b@x", NET_FORGET_NOTHING);
    ask("a@x", NET_FORGET_NOTHING); /* again, while it waits for the walk */
    expect("count 2; a@x drained; b@x drained; ");

    conntrack_queue_close(w.conns);
    assert_int_equal(uv_run(&w.loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&w.loop), 0);
    buf_fini(&w.happened);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_tenants_drains_wait_and_nothing_waits_for_them)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
