// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "agent/network/listen_check.h"

static void test_hear_takes_what_others_reach_from_the_silent_ports(void **) {
    struct task_ports p = {.silent = {80, 443}, .n_silent = 2};
    listen_check__record_listener(&p, 8080, false);
    listen_check__record_listener(&p, 9229, true); /* on loopback: the container's own affair */
    listen_check__record_listener(&p, 443, true);  /* there as well, but it should not be */
    listen_check__record_listener(&p, 80, false);
    listen_check__record_listener(&p, 80, false); /* IPv6 */
    assert_int_equal(p.n_silent, 1);
    assert_int_equal(p.silent[0], 443);
    assert_int_equal(p.n_heard, 3);
    const uint32_t heard[] = {80, 443, 8080};
    assert_memory_equal(p.heard, heard, sizeof heard);
}

static void test_hear_remembers_as_many_ports_as_a_status_names(void **) {
    struct task_ports p = {.silent = {80}, .n_silent = 1};
    for (uint32_t port = 1000; port < 1100; port++) listen_check__record_listener(&p, port, false);
    assert_int_equal(p.n_heard, LIMIT_STATUS_PORTS);
    assert_int_equal(p.heard[LIMIT_STATUS_PORTS - 1], 1000 + LIMIT_STATUS_PORTS - 1);
    listen_check__record_listener(&p, 80, false);
    assert_int_equal(p.n_silent, 0);
}

/* A rollout fails if the listener is not seen within 60 s. */
static void test_slow_start_is_detected_within_a_second(void **) {
    for (int64_t listens_ms = 1000; listens_ms < 60000; listens_ms += 1000) {
        int64_t seen_ms = 0;
        while (seen_ms < listens_ms) seen_ms += listen_check__interval_ms(seen_ms, true);
        assert_in_range(seen_ms - listens_ms, 0, 1000);
    }
    assert_int_equal(listen_check__interval_ms(3600000, true), LISTEN_CHECK_PAUSE_MAX_MS);
}

static uv_sem_t go_on;

static void hang(void *) {
    uv_sem_wait(&go_on);
}

/* A tenant may have a million listeners, and heartbeats and leases must not wait for a look at them. */
static void test_a_look_waits_for_its_tenants_thread(void **) {
    static struct core core;
    static struct task t = {.state = TASK_RUNNING};
    char app[] = "acme@shop";
    Orlop__Port port = ORLOP__PORT__INIT, *ports = &port;
    Orlop__Service service = ORLOP__SERVICE__INIT;
    Orlop__TaskSpec spec = ORLOP__TASK_SPEC__INIT;
    uv_loop_t loop;
    port.protocol = ORLOP__PORT__PROTOCOL__TCP;
    port.target = 80;
    service.ports = &ports;
    service.n_ports = 1;
    spec.app = app;
    spec.spec = &service;
    t.st = &(struct astore_task){.spec = &spec};
    t.run.pid = getpid();
    assert_int_equal(uv_loop_init(&loop) | uv_sem_init(&go_on, 0), 0);
    core.loop = &loop;
    core_init_work_queues(&core);
    core_queue_job(&core, CORE_QUERIES, app, hang, NULL, NULL);
    listen_check_watch(&core, &t);
    while (!workq_count_tenant_waiting(&core.threads[CORE_QUERIES], app))
        (void) uv_run(&loop, UV_RUN_ONCE);
    listen_check_unwatch(&t); /* this core takes no event */
    uv_sem_post(&go_on);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT) | uv_loop_close(&loop), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_hear_takes_what_others_reach_from_the_silent_ports),
        cmocka_unit_test(test_hear_remembers_as_many_ports_as_a_status_names),
        cmocka_unit_test(test_slow_start_is_detected_within_a_second),
        cmocka_unit_test(test_a_look_waits_for_its_tenants_thread),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
