// SPDX-License-Identifier: Apache-2.0
#include "agent/core/job_pool.h"

#include <pthread.h>

#include "proto/base/mem.h"

enum { STACK_BYTES = 8 << 20 }; /* as in libuv's pool, whatever RLIMIT_STACK is */

struct worker {
    struct list link; /* in pool.idle */
    pthread_cond_t wake;
    struct pool_job *job; /* NULL: idle */
};

/* LOCK protects the rest, and each worker. */
static struct {
    pthread_mutex_t lock;
    struct list idle;    /* the most recently used first */
    struct list backlog; /* jobs for which no thread could be created */
    size_t threads;
} pool;

/* Also runs in a forked child, which has none of the threads. */
static void reset_pool(void) {
    ensure(pthread_mutex_init(&pool.lock, NULL) == 0);
    list_init(&pool.idle);
    list_init(&pool.backlog);
    pool.threads = 0;
}

static void init_pool(void) {
    reset_pool();
    ensure(pthread_atfork(NULL, NULL, reset_pool) == 0);
}

/* ---- on a worker thread ---- */

static void take_backlog_or_become_idle(struct worker *w) {
    pthread_mutex_lock(&pool.lock);
    w->job =
        list_empty(&pool.backlog) ? NULL : list_entry(pool.backlog.next, struct pool_job, link);
    if (w->job)
        list_del(&w->job->link);
    else
        list_add_head(&pool.idle, &w->link);
    pthread_mutex_unlock(&pool.lock);
}

static struct pool_job *await_job(struct worker *w) {
    pthread_mutex_lock(&pool.lock);
    while (!w->job) pthread_cond_wait(&w->wake, &pool.lock);
    struct pool_job *j = w->job;
    pthread_mutex_unlock(&pool.lock);
    return j;
}

static void worker_main(void *first_job) {
    struct worker w = {.wake = PTHREAD_COND_INITIALIZER, .job = first_job};
    for (;;) {
        struct pool_job *j = await_job(&w);
        j->run(j);

        /* In this order, so that a job that DONE submits finds this thread. */
        take_backlog_or_become_idle(&w);
        (void) uv_async_send(&j->finished); /* cannot fail */
    }
}

/* ---- on the event loop ---- */

static void on_closed(uv_handle_t *h) {
    struct pool_job *j = h->data;
    j->done(j);
}

static void on_finished(uv_async_t *h) {
    uv_close((uv_handle_t *) h, on_closed);
}

static bool give_to_idle_thread(struct pool_job *j) {
    if (list_empty(&pool.idle)) return false;

    struct worker *w = list_entry(pool.idle.next, struct worker, link);
    list_del(&w->link);
    w->job = j;
    pthread_cond_signal(&w->wake);
    return true;
}

static bool give_to_new_thread(struct pool_job *j) {
    const uv_thread_options_t options = {UV_THREAD_HAS_STACK_SIZE, STACK_BYTES};
    uv_thread_t thread;
    if (uv_thread_create_ex(&thread, &options, worker_main, j) < 0) return false;

    (void) pthread_detach(thread); /* cannot fail */
    pool.threads++;
    return true;
}

void job_pool_submit(uv_loop_t *loop, struct pool_job *j, pool_job_fn *run, pool_job_fn *done) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    ensure(pthread_once(&once, init_pool) == 0);
    *j = (struct pool_job){.run = run, .done = done};
    ensure(uv_async_init(loop, &j->finished, on_finished) == 0); /* it shares the loop's eventfd */
    j->finished.data = j;

    pthread_mutex_lock(&pool.lock);
    if (!give_to_idle_thread(j) && !give_to_new_thread(j)) {
        ensure(pool.threads > 0);
        list_add_tail(&pool.backlog, &j->link);
    }
    pthread_mutex_unlock(&pool.lock);
}
