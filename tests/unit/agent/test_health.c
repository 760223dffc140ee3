// SPDX-License-Identifier: Apache-2.0
/* When health checks run and what their ends mean, with a keeper that is this test: a probe hangs until the
 * test ends it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/core/keeper_client.h"
#include "agent/health/health.h"
#include "agent/prepare/confine.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

enum { TASKS = 64 };

static struct {
    uv_loop_t loop;
    struct core core;
    struct health *health;
    struct task tasks[TASKS];
    struct astore_task stored[TASKS];
    Orlop__TaskSpec specs[TASKS];
    size_t n_tasks;
    struct { /* that are under way */
        const struct klink_exec_ops *ops;
        void *ctx;
        char task[TASK_ID_MAX];
    } probes[TASKS];
    size_t n_probes, n_begun;
    int verdicts; /* events */
    bool upkeep, background;
    bool stills; /* the first task, as soon as a probe has begun */
    int abandoned;
} t;

static const struct task *task_of(const char *id) {
    for (size_t i = 0; i < t.n_tasks; i++)
        if (strcmp(t.tasks[i].id, id) == 0) return &t.tasks[i];
    return NULL;
}

/* --- the parts that health.c and hooks.c call --- */

void core_fatal(const char *what, int code) {
    fail_msg("%s: %d", what, code);
    abort();
}

void core_event(struct core *, const struct rec_event *) {
    t.verdicts++;
}

void *core_require_alloc(void *p) {
    assert_non_null(p);
    return p;
}

int confine_exec(const char *, const Orlop__Service *, bool, Orlop__KeeperExec *, int *ret_filter,
                 struct err *err) {
    (void) err;
    *ret_filter = -1;
    return 0;
}

int tail_new(uv_loop_t *, struct tail **ret) {
    *ret = NULL;
    return 0;
}

void tail_free(struct tail *tail) {
    (void) tail;
}

void tail_reset(struct tail *tail) {
    (void) tail;
}

int tail_fd(const struct tail *tail) {
    (void) tail;
    return -1;
}

void tail_copy(struct tail *, char ret[static TAIL_MAX + 1]) {
    *ret = '\0';
}

const char *tail_summary(struct tail *tail, int32_t) {
    (void) tail;
    return "it said so";
}

int klink_exec(struct klink *, Orlop__KeeperExec *e, const int *, size_t,
               const struct klink_exec_ops *ops, void *ctx, uint64_t *ret_exec) {
    t.probes[t.n_probes].ops = ops;
    t.probes[t.n_probes].ctx = ctx;
    snprintf(t.probes[t.n_probes++].task, TASK_ID_MAX, "%s", e->task);
    *ret_exec = ++t.n_begun;
    t.upkeep = e->upkeep;
    t.background = e->background;
    if (t.stills) t.tasks[0].parts.stilled = true;
    return 0;
}

void klink_exec_abandon(struct klink *, uint64_t) {
    t.abandoned++;
}

/* --- steps --- */

static int set_up(void **) {
    memset(&t, 0, sizeof t);
    uv_loop_init(&t.loop);
    t.core.loop = &t.loop;
    return health_new(&t.core, NULL, &t.health);
}

static int tear_down(void **) {
    for (size_t i = 0; i < t.n_tasks; i++) {
        health_unwatch(&t.tasks[i]);
        mem_free(t.tasks[i].parts.probes);
    }
    health_free(t.health);
    uv_run(&t.loop, UV_RUN_DEFAULT);
    return uv_loop_close(&t.loop);
}

/* N more tasks of APP, each with a health check every millisecond. */
static void add(const char *app, int n) {
    static char none[] = "";
    static const char *test[] = {"true"};
    static struct prepared p = {.merged = {.user = none,
                                           .cwd = none,
                                           .health = {.enabled = true,
                                                      .test = test,
                                                      .n_test = 1,
                                                      .interval_ms = 1,
                                                      .timeout_ms = 86400000,
                                                      .retries = 1}}};
    for (; n; n--, t.n_tasks++) {
        size_t i = t.n_tasks;
        orlop__task_spec__init(&t.specs[i]);
        t.specs[i].app = app;
        t.stored[i].spec = &t.specs[i];
        t.stored[i].owner = tenant_of(app);
        t.tasks[i] = (struct task){.st = &t.stored[i], .attempt = 1, .parts.prepared = &p};
        snprintf(t.tasks[i].id, TASK_ID_MAX, "1.1.%zu", i);
        health_watch(t.health, &t.tasks[i]);
    }
}

static void on_turn(uv_timer_t *turn) {
    uv_close((uv_handle_t *) turn, NULL);
}

/* Until each task has asked for a turn: timers come in the order of their times. */
static void all_ask(void) {
    uv_timer_t turn;
    uv_update_time(&t.loop);
    uv_timer_init(&t.loop, &turn);
    uv_timer_start(&turn, on_turn, 5, 0);
    while (!uv_is_closing((uv_handle_t *) &turn)) uv_run(&t.loop, UV_RUN_ONCE);
    uv_run(&t.loop, UV_RUN_NOWAIT);
}

/* A turn that waits would go on to the end of the probe that it has begun. */
static void until_begun(size_t n) {
    while (t.n_begun < n) uv_run(&t.loop, UV_RUN_NOWAIT);
}

/* How many tasks of APP have a probe under way. */
static int probes_of(const char *app) {
    int n = 0;
    for (size_t i = 0; i < t.n_probes; i++) {
        const struct task *of = task_of(t.probes[i].task);
        n += of && strcmp(of->st->spec->app, app) == 0;
    }
    return n;
}

static void end_probe(int status, int32_t wait_status) {
    struct err err = {.text = "no"};
    assert_true(t.n_probes > 0);
    t.n_probes--;
    t.probes[t.n_probes].ops->closed(t.probes[t.n_probes].ctx, status, wait_status, &err);
}

/* --- tests --- */

static void test_a_keeper_without_a_place_says_nothing_of_the_task(void **) {
    add("shop", 1);
    t.verdicts = 0;
    until_begun(1);
    assert_true(t.upkeep);
    end_probe(-EBUSY, 0);
    assert_int_equal(t.verdicts, 0);
    until_begun(2); /* it is tried again */
    end_probe(0, 1 << 8);
    assert_int_equal(t.verdicts, 1);
}

static void test_only_a_healthy_vm_is_left_suspended(void **) {
    add("shop", 1);
    t.tasks[0].parts.asleep = true;
    until_begun(1); /* starting */
    assert_false(t.background);
    end_probe(0, 0);
    all_ask();
    assert_int_equal(t.n_begun, 1);
    t.tasks[0].parts.asleep = false;
    until_begun(2);
    assert_true(t.background);
    end_probe(0, 1 << 8);
    t.tasks[0].parts.asleep = true;
    until_begun(3); /* unhealthy */
    assert_false(t.background);
}

static void test_probes_that_hang_leave_turns_to_other_apps(void **) {
    add("acme@hangs", 20);
    add("acme@other", 2);
    add("else@one", 2);
    all_ask();
    assert_int_equal(probes_of("acme@hangs"), 1 + HEALTH_TENANT_MAX);
    assert_int_equal(probes_of("acme@other"), 1);
    assert_int_equal(probes_of("else@one"), 2);
    add("shop", 20);
    add("blog", 2);
    all_ask();
    assert_int_equal(probes_of("shop"), 1 + HEALTH_IN_FLIGHT_MAX);
    assert_int_equal(probes_of("blog"), 1);
}

static void test_no_probe_is_killed_while_its_task_stands_still(void **) {
    add("shop", 1);
    uint64_t *timeout_ms = &t.tasks[0].parts.prepared->merged.health.timeout_ms,
             usual = *timeout_ms;
    *timeout_ms = 1;
    t.stills = true;
    until_begun(1);
    *timeout_ms = usual;
    all_ask();
    assert_int_equal(t.abandoned, 0);
    t.stills = t.tasks[0].parts.stilled = false;
    while (!t.abandoned) uv_run(&t.loop, UV_RUN_NOWAIT);
}

static void test_a_tenants_verdicts_change_at_a_rate(void **) {
    enum { MORE = 40 };
    int64_t began_ms = clock_mono_ms();
    add("acme@shop", 1);
    for (size_t i = 0; i <= HEALTH_CHANGES_AT_ONCE + MORE; i++) {
        until_begun(i + 1);
        end_probe(0, i % 2 ? 0 : 1 << 8);
    }
    assert_true(clock_mono_ms() - began_ms >= (MORE - 5) * HEALTH_CHANGE_MS);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_tenants_verdicts_change_at_a_rate, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_no_probe_is_killed_while_its_task_stands_still, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_keeper_without_a_place_says_nothing_of_the_task,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_only_a_healthy_vm_is_left_suspended, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_probes_that_hang_leave_turns_to_other_apps, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
