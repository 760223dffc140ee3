// SPDX-License-Identifier: Apache-2.0
/* What everybody waits for goes on whatever else the pool does. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/core/writer.h"
#include "proto/base/fd.h"

enum { PATIENCE_MS = 120000 }; /* so that a failure ends */

static struct {
    uv_sem_t answered;
    uv_timer_t patience;
    uint64_t stored_inc; /* 0: nothing was */
    struct astore *store;
} w;

static void hang(uv_work_t *) {
    uv_sem_wait(&w.answered);
}

static void after(uv_work_t *, int) {
}

static void let_go(void) {
    for (int i = 0; i < 4; i++) uv_sem_post(&w.answered);
    uv_close((uv_handle_t *) &w.patience, NULL);
}

static void on_stored(void *) {
    w.stored_inc = astore_info(w.store)->inc;
    let_go();
}

static void on_patience(uv_timer_t *) {
    let_go();
}

static void fatal(void *, const struct err *err) {
    (void) err;
    abort();
}

static void test_full_pool(void **) {
    char dir[] = "/tmp/orlop-writer-XXXXXX";
    struct err err = {0};
    struct writer *writer;
    uv_loop_t loop;
    uv_work_t jobs[4]; /* as many as the pool has threads */
    assert_non_null(mkdtemp(dir));
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(uv_sem_init(&w.answered, 0), 0);
    assert_int_equal(uv_timer_init(&loop, &w.patience), 0);
    assert_int_equal(uv_timer_start(&w.patience, on_patience, PATIENCE_MS, 0), 0);
    assert_int_equal(astore_open(dir, "boot", "n1", &w.store, &err), 0);
    assert_int_equal(writer_new(&loop, w.store, fatal, NULL, &writer), 0);

    for (int i = 0; i < 4; i++) assert_int_equal(uv_queue_work(&loop, &jobs[i], hang, after), 0);
    assert_int_equal(astore_stage_inc(w.store, 7, &err), 0);
    assert_int_equal(writer_kick(writer, on_stored, NULL), 0);
    while (!uv_is_closing((uv_handle_t *) &w.patience)) uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(w.stored_inc, 7);

    assert_true(writer_idle(writer));
    writer_close(writer);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    uv_sem_destroy(&w.answered);
    astore_free(w.store);
    assert_int_equal(fd_remove_tree(AT_FDCWD, dir), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_full_pool)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
