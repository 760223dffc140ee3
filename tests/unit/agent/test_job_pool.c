// SPDX-License-Identifier: Apache-2.0
/* The agent's thread pool starts threads only for jobs that overlap, and survives a failure to create one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/core/job_pool.h"

enum { JOBS = 6 };

static uv_loop_t loop;
static uv_barrier_t all_running;
static uv_sem_t released;
static struct pool_job jobs[JOBS];
static unsigned created, finished;
static bool creation_fails;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
int __real_uv_thread_create_ex(uv_thread_t *t, const uv_thread_options_t *o, uv_thread_cb run,
                               void *arg);
int __wrap_uv_thread_create_ex(uv_thread_t *t, const uv_thread_options_t *o, uv_thread_cb run,
                               void *arg);

int __wrap_uv_thread_create_ex(uv_thread_t *t, const uv_thread_options_t *o, uv_thread_cb run,
                               void *arg) {
    if (creation_fails) return UV_EAGAIN;
    created++;
    return __real_uv_thread_create_ex(t, o, run, arg);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void do_nothing(struct pool_job *) {
}

static void await_release(struct pool_job *) {
    uv_sem_wait(&released);
}

static void await_others(struct pool_job *) {
    (void) uv_barrier_wait(&all_running);
}

static void count(struct pool_job *) {
    finished++;
}

static void submit_again(struct pool_job *j) {
    if (++finished < JOBS) job_pool_submit(&loop, j, do_nothing, submit_again);
}

static void finish_all_jobs(void) {
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(finished, JOBS);
    finished = 0;
}

/* One test, because the pool belongs to the process. */
static void test_threads_follow_the_demand(void **) {
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(uv_sem_init(&released, 0), 0);
    assert_int_equal(uv_barrier_init(&all_running, JOBS), 0);

    job_pool_submit(&loop, &jobs[0], do_nothing, submit_again);
    finish_all_jobs();
    assert_int_equal(created, 1);

    creation_fails = true;
    for (size_t i = 0; i < JOBS; i++) job_pool_submit(&loop, &jobs[i], await_release, count);
    for (size_t i = 0; i < JOBS; i++) uv_sem_post(&released);
    finish_all_jobs();

    creation_fails = false;
    for (size_t i = 0; i < JOBS; i++) job_pool_submit(&loop, &jobs[i], await_others, count);
    finish_all_jobs();
    assert_int_equal(created, JOBS);

    uv_barrier_destroy(&all_running);
    uv_sem_destroy(&released);
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_threads_follow_the_demand)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
