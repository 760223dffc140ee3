// SPDX-License-Identifier: Apache-2.0
/* Work that does not end keeps its own places of the pool, and no others.
 * Seen to fail when one tenant has all threads of a kind, or the pool has only 4 (A5). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "agent/core/core.h"
#include "agent/usage/usage.h"

enum {
    PATIENCE_MS = 120000 /* so that a failure ends */
};

static struct {
    struct core core;
    uv_loop_t loop;
    uv_sem_t answered;
    uv_timer_t patience;
    size_t n_hung, n_quick, over, quick_over;
    bool in_time; /* all that was quick, while the others hung */
} w;

static void hang(void *) {
    uv_sem_wait(&w.answered);
}

static void let_go(void) {
    for (size_t i = 0; i < w.n_hung; i++) uv_sem_post(&w.answered);
    uv_close((uv_handle_t *) &w.patience, NULL);
}

static void on_patience(uv_timer_t *) {
    let_go();
}

static void hung_over(void *) {
    w.over++;
}

static void nothing(void *) {
}

static void quick_over(void *) {
    if (++w.quick_over < w.n_quick) return;
    w.in_time = w.over == 0;
    if (w.in_time) let_go();
}

static void queue_hung(enum core_work kind, const char *app, size_t n) {
    for (size_t i = 0; i < n; i++) {
        w.n_hung++;
        core_queue_job(&w.core, kind, app, hang, hung_over, NULL);
    }
}

static void queue_quick(enum core_work kind, const char *app) {
    w.n_quick++;
    core_queue_job(&w.core, kind, app, nothing, quick_over, NULL);
}

static int begin(void **) {
    memset(&w, 0, sizeof w);
    w.core.loop = &w.loop;
    if (uv_loop_init(&w.loop) < 0 || uv_sem_init(&w.answered, 0) < 0) return -1;
    core_init_work_queues(&w.core);
    uv_timer_init(&w.loop, &w.patience);
    return uv_timer_start(&w.patience, on_patience, PATIENCE_MS, 0);
}

static void assert_quick(void) {
    assert_int_equal(uv_run(&w.loop, UV_RUN_DEFAULT), 0);
    assert_true(w.in_time);
    assert_int_equal(w.over, w.n_hung);
    assert_int_equal(w.core.jobs, 0);
}

static int end(void **) {
    uv_sem_destroy(&w.answered);
    return uv_loop_close(&w.loop);
}

static void test_no_kind_of_work_waits_for_another(void **) {
    queue_hung(CORE_REMOVALS, "", 4);
    queue_hung(CORE_TASKS, "", 9);
    queue_quick(CORE_QUERIES, "");
    assert_quick();
}

static void test_a_tenant_leaves_room(void **) {
    queue_hung(CORE_TASKS, "acme@shop", 4);
    queue_hung(CORE_TASKS, "acme@blog", 2);
    queue_hung(CORE_REMOVALS, "acme@shop", 2);
    queue_quick(CORE_TASKS, "other@shop");
    queue_quick(CORE_TASKS, "shop");
    queue_quick(CORE_REMOVALS, "shop");
    assert_quick();
}

static void test_a_tenants_questions_do_not_pile_up(void **) {
    queue_hung(CORE_WALKS, "acme@shop", USAGE_FILES_WAITING_MAX); /* one has its thread */
    assert_true(usage_queue_has_capacity(&w.core, "acme@blog", true));
    queue_hung(CORE_WALKS, "acme@shop", 1);
    assert_false(usage_queue_has_capacity(&w.core, "acme@blog", true));
    assert_true(usage_queue_has_capacity(&w.core, "acme@blog", false));
    assert_true(usage_queue_has_capacity(&w.core, "other@shop", true));
    queue_quick(CORE_WALKS, "other@shop");
    queue_quick(CORE_QUERIES, "acme@shop");
    assert_quick();
}

/* A viewer's, who is of no tenant. */
static void test_walks_do_not_pile_up(void **) {
    queue_hung(CORE_WALKS, "", WORKQ_WALKS + WORKQ_WAITING_MAX);
    assert_false(usage_queue_has_capacity(&w.core, "shop", true));
    assert_true(usage_queue_has_capacity(&w.core, "shop", false));
    queue_quick(CORE_QUERIES, "");
    assert_quick();
}

static void test_looks_do_not_pile_up(void **) {
    queue_hung(CORE_QUERIES, "", WORKQ_QUERIES + WORKQ_OTHERS_WAITING_MAX);
    bool has_room = usage_queue_has_capacity(&w.core, "shop", false);
    int admitted = workq_check_queue_limit(&w.core.threads[CORE_QUERIES], "", NULL);
    queue_quick(CORE_QUERIES, "acme@shop");
    assert_quick();
    assert_false(has_room);
    assert_true(admitted < 0);
}

#define T(t) cmocka_unit_test_setup_teardown(t, begin, end)

int main(void) {
    const struct CMUnitTest tests[] = {T(test_no_kind_of_work_waits_for_another),
                                       T(test_a_tenant_leaves_room),
                                       T(test_a_tenants_questions_do_not_pile_up),
                                       T(test_walks_do_not_pile_up), T(test_looks_do_not_pile_up)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
