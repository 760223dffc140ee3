// SPDX-License-Identifier: Apache-2.0
/* How many replicas the figures ask for, and when; jobs and steps within the quota of a tenant. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/plan/autoscaler.h"
#include "scheduler/state/rules.h"
#include "tenancy.h"

static Orlop__Autoscale aims(void) {
    Orlop__Autoscale a = ORLOP__AUTOSCALE__INIT;
    a.min = 2;
    a.max = 20;
    a.cpu_percent = 50;
    a.memory_bytes = 100 << 20;
    a.requests = 10;
    a.up_after_ms = 30000;
    a.down_after_ms = 60000;
    return a;
}

static struct advice advise(uint32_t replicas, struct demand l) {
    Orlop__Autoscale a = aims();
    Orlop__Service def = ORLOP__SERVICE__INIT;
    struct advice advice;
    def.autoscale = &a;
    autoscaler_advise(&def, replicas, &l, &advice);
    return advice;
}

static uint32_t for_cpu(uint32_t replicas, double millis, uint32_t unknown) {
    return advise(replicas, (struct demand){{millis}, replicas - unknown, unknown}).replicas;
}

static void test_advice(void **) {
    assert_int_equal(for_cpu(10, 5499, 0), 10); /* within a tenth */
    assert_int_equal(for_cpu(10, 4501, 0), 10);
    assert_int_equal(for_cpu(10, 5501, 0), 12);
    assert_int_equal(for_cpu(10, 4499, 0), 9);
    assert_int_equal(for_cpu(10, 0, 0), 2);
    assert_int_equal(for_cpu(2, 1e300, 0), 6);
    assert_int_equal(for_cpu(7, 1e300, 0), 14);
    assert_int_equal(for_cpu(14, 1e300, 0), 20);
}

static void test_what_is_not_known(void **) {
    assert_int_equal(for_cpu(10, 0, 1), 10);
    assert_int_equal(for_cpu(10, 0, 10), 10);
    assert_int_equal(advise(10, (struct demand){0}).replicas, 10); /* none has a node */
    assert_int_equal(for_cpu(10, 4500, 5), 10);                    /* the others may be idle */
    assert_int_equal(for_cpu(10, 7000, 5), 14);
}

static void test_the_figure_that_asks_for_most(void **) {
    struct advice a = advise(4, (struct demand){{100, 200 << 20, 70}, 4, 0});
    assert_int_equal(a.replicas, 7);
    assert_string_equal(a.reason,
                        "requests at 17.5 new connections a second per replica (target: 10)");
    a = advise(4, (struct demand){{100, 300 << 20, 0}, 4, 0});
    assert_int_equal(a.replicas, 3);
    assert_string_equal(a.reason, "memory at 75.0 MiB per replica (target: 100.0 MiB)");
}

/* Under a load that stays, one step or some in one direction, and then none. */
static void test_it_comes_to_rest(void **) {
    for (uint32_t millis = 0; millis < 12000; millis += 97)
        for (uint32_t first = 2; first <= 20; first++) {
            uint32_t n = first, next;
            bool up = for_cpu(n, millis, 0) > n;
            for (; (next = for_cpu(n, millis, 0)) != n; n = next) assert_true((next > n) == up);
        }
}

/* The step that comes of WANTS, one after the other, from 10 replicas; 0: none. */
static uint32_t step_of(const uint32_t *wants, size_t n, int64_t apart_ms) {
    const Orlop__Autoscale a = aims();
    struct trend t = {0};
    for (size_t i = 0; i < n; i++)
        if (autoscaler_update_trend(&t, &a, 10, &(struct advice){.replicas = wants[i]},
                                    1000000 + (int64_t) i * apart_ms))
            return t.to;
    return 0;
}
#define STEP_OF(apart_ms, ...)                                                                     \
    step_of((uint32_t[]){__VA_ARGS__}, array_len(((uint32_t[]){__VA_ARGS__})), apart_ms)

static void test_windows(void **) {
    assert_int_equal(STEP_OF(10000, 20, 20, 20), 0);
    assert_int_equal(STEP_OF(10000, 20, 12, 20, 20), 12);
    assert_int_equal(STEP_OF(10000, 20, 20, 10, 20, 20, 20), 0);
    assert_int_equal(STEP_OF(10000, 2, 2, 2, 2, 2, 2), 0);
    assert_int_equal(STEP_OF(10000, 2, 2, 7, 2, 2, 2, 2), 7);
    assert_int_equal(STEP_OF(10000, 20, 2, 20, 2, 20, 2, 20, 2, 20, 2), 0);
    assert_int_equal(STEP_OF(70000, 2, 2, 2), 0); /* nobody has looked in between */
}

static void set_tasks(struct fixture *f, uint32_t tasks, bool create) {
    Orlop__Tenant t = tenancy_tenant("acme");
    t.tasks = tasks;
    assert_int_equal(tenancy_set(f, t, create).code, 0);
}

static int step(struct fixture *f, uint32_t from, uint32_t to) {
    Orlop__EntryAutoscale m = ORLOP__ENTRY_AUTOSCALE__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    m.app = "acme@shop";
    m.service = "web";
    m.from = from;
    m.to = to;
    e.what_case = ORLOP__ENTRY__WHAT_AUTOSCALE;
    e.autoscale = &m;
    return tenancy_apply_one(f, &e).code;
}

static void test_steps_within_a_quota(void **state) {
    struct fixture *f = *state;
    Orlop__Autoscale a = aims();
    struct shop s;
    f->state.rules = STATE_VERSION_NEWEST;
    tenancy_shop_init(&s, "acme");
    s.web.autoscale = &a;
    s.web.resources = NULL;
    s.web.replicas = a.max;
    set_tasks(f, 19, true);
    assert_int_equal(tenancy_up(f, &s).code, -EDQUOT);
    set_tasks(f, 20, false);
    assert_int_equal(tenancy_up(f, &s).code, 0);
    assert_int_equal(step(f, 2, 21), -ERANGE);
    assert_int_equal(step(f, 2, 1), -ERANGE);
    assert_int_equal(step(f, 2, 6), 0);
    assert_int_equal(step(f, 2, 6), -ESTALE);
    set_tasks(f, 6, false);
    assert_int_equal(step(f, 6, 7), -EDQUOT);
    assert_int_equal(step(f, 6, 3), 0);
}

static void due(struct fixture *f, int64_t after_s, Orlop__EntryJobDue__What what) {
    Orlop__EntryJobDue m = ORLOP__ENTRY_JOB_DUE__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    m.app = "acme@shop";
    m.service = "web";
    m.after_unix_s = after_s;
    m.at_unix_s = after_s + 60;
    m.what = what;
    e.what_case = ORLOP__ENTRY__WHAT_JOB_DUE;
    e.job_due = &m;
    assert_int_equal(tenancy_apply_one(f, &e).code, 0);
}

static void test_runs_within_a_quota(void **state) {
    struct fixture *f = *state;
    Orlop__Schedule when = ORLOP__SCHEDULE__INIT;
    struct shop s;
    f->state.rules = STATE_VERSION_NEWEST;
    tenancy_shop_init(&s, "acme");
    when.text = "* * * * *";
    when.overlap = ORLOP__SCHEDULE__OVERLAP__ALLOW;
    when.keep = 1;
    s.web.schedule = &when;
    s.web.replicas = 0;
    s.web.n_ports = 0;
    set_tasks(f, 2, true);
    assert_int_equal(tenancy_up(f, &s).code, 0);
    due(f, 0, ORLOP__ENTRY_JOB_DUE__WHAT__BEGIN);
    for (int64_t at_s = 60; at_s <= 180; at_s += 60) due(f, at_s, ORLOP__ENTRY_JOB_DUE__WHAT__RUN);
    const struct service *job = state_service(&f->state, "acme@shop", "web");
    assert_int_equal(job->job.runs, 2);
    assert_int_equal(job->job.skipped, 1);
    assert_non_null(strstr(job->job.text, "00:04:00 +0000: this would exceed the quota of tasks"));
    const struct service *run = state_service(&f->state, "acme@shop", "run-1-1");
    assert_non_null(run);
    assert_string_equal(run->oneoff->app->volumes[0]->name, job->app->spec->app->volumes[0]->name);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_advice),
        cmocka_unit_test(test_what_is_not_known),
        cmocka_unit_test(test_the_figure_that_asks_for_most),
        cmocka_unit_test(test_it_comes_to_rest),
        cmocka_unit_test(test_windows),
        cmocka_unit_test_setup_teardown(test_steps_within_a_quota, tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_runs_within_a_quota, tenancy_setup, tenancy_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
