// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/thread_pool.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"

enum { THREADS_MIN = 2, THREADS_MAX = 8, WAITING_MAX = 32, LOW_PRIORITY_NICE = 10 };

struct worker {
    struct thread_pool *pool;
    struct chunk_io io;
    pthread_t thread;
};

struct thread_pool {
    const struct snapdir *shelf;
    struct thread_pool_options options;
    struct worker workers[THREADS_MAX];
    size_t n_workers;
    pthread_mutex_t lock; /* guards the fields below */
    pthread_cond_t given, done;
    struct crew_job waiting[WAITING_MAX];
    size_t n_given, n_taken, n_done;
    bool ending;
    struct err failure;
};

/* Called with the lock held. Releases it while the job runs. */
static void run_next(struct worker *w) {
    struct thread_pool *c = w->pool;
    struct crew_job job = c->waiting[c->n_taken++ % WAITING_MAX];
    struct err err = {0};
    bool skip = c->failure.code || c->ending;
    pthread_mutex_unlock(&c->lock);
    int r = skip ? 0 : snapdir_check_cancel(c->shelf, &err);
    if (!skip && r == 0) r = job.run(&job, &w->io, &err);
    fd_close(&job.fd);
    pthread_mutex_lock(&c->lock);
    err.code = r;
    if (r < 0 && !c->failure.code) c->failure = err;
    c->n_done++;
    if (c->n_given - c->n_taken <= WAITING_MAX / 2) pthread_cond_signal(&c->done);
}

static void *worker_main(void *arg) {
    struct worker *w = arg;
    struct thread_pool *c = w->pool;
    if (c->options.obey_quotas) sys_obey_quotas(true);
    if (c->options.low_priority) (void) !nice(LOW_PRIORITY_NICE); /* on Linux, of this thread */
    pthread_mutex_lock(&c->lock);
    while (c->n_taken < c->n_given || !c->ending) {
        if (c->n_taken < c->n_given)
            run_next(w);
        else
            pthread_cond_wait(&c->given, &c->lock);
    }
    pthread_mutex_unlock(&c->lock);
    return NULL;
}

static size_t threads_wanted(void) {
    cpu_set_t set;
    int n = sched_getaffinity(0, sizeof set, &set) == 0 ? CPU_COUNT(&set) : THREADS_MAX;
    if (n < THREADS_MIN) return THREADS_MIN;
    return n < THREADS_MAX ? (size_t) n : THREADS_MAX;
}

static int start_worker(struct thread_pool *c) {
    struct worker *w = &c->workers[c->n_workers];
    w->pool = c;
    int r = chunk_io_init(&w->io, c->shelf);
    if (r == 0) r = -pthread_create(&w->thread, NULL, worker_main, w);
    if (r < 0)
        chunk_io_fini(&w->io);
    else
        c->n_workers++;
    return r;
}

int thread_pool_new(const struct snapdir *s, struct thread_pool_options options,
                    struct thread_pool **ret, struct err *err) {
    struct thread_pool *c = mem_alloc(sizeof *c);
    if (!c) return err_set(err, -ENOMEM, "cannot start threads");
    *c = (struct thread_pool){.shelf = s,
                              .options = options,
                              .lock = PTHREAD_MUTEX_INITIALIZER,
                              .given = PTHREAD_COND_INITIALIZER,
                              .done = PTHREAD_COND_INITIALIZER};
    int r = 0;
    for (size_t n = threads_wanted(); r == 0 && n > 0; n--) r = start_worker(c);
    if (r < 0) {
        thread_pool_free(c);
        return err_set(err, r, "cannot start threads");
    }
    *ret = c;
    return 0;
}

static int unlock_with_result(struct thread_pool *c, struct err *err) {
    int r = c->failure.code;
    if (r < 0 && err) *err = c->failure;
    pthread_mutex_unlock(&c->lock);
    return r;
}

int thread_pool_submit(struct thread_pool *c, const struct crew_job *job, struct err *err) {
    struct crew_job own = *job;
    if (job->fd >= 0 && (own.fd = fcntl(job->fd, F_DUPFD_CLOEXEC, 0)) < 0)
        return err_set(err, -errno, "cannot queue a file for a snapshot worker thread");
    pthread_mutex_lock(&c->lock);
    while (c->n_given - c->n_taken == WAITING_MAX) pthread_cond_wait(&c->done, &c->lock);
    c->waiting[c->n_given++ % WAITING_MAX] = own;
    pthread_cond_signal(&c->given);
    return unlock_with_result(c, err);
}

int thread_pool_wait(struct thread_pool *c, struct err *err) {
    pthread_mutex_lock(&c->lock);
    while (c->n_done < c->n_given) pthread_cond_wait(&c->done, &c->lock);
    return unlock_with_result(c, err);
}

void thread_pool_free(struct thread_pool *c) {
    if (!c) return;
    pthread_mutex_lock(&c->lock);
    c->ending = true;
    pthread_cond_broadcast(&c->given);
    pthread_mutex_unlock(&c->lock);
    for (size_t i = 0; i < c->n_workers; i++) {
        pthread_join(c->workers[i].thread, NULL);
        chunk_io_fini(&c->workers[i].io);
    }
    mem_free(c);
}
