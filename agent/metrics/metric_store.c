// SPDX-License-Identifier: Apache-2.0
#include "agent/metrics/metric_store.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#include "agent/core/pending_call.h"
#include "proto/base/clock.h"
#include "proto/base/disk.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"

enum { WRITE_EVERY_MS = 60000, PRUNE_EVERY_MS = 3600 * 1000, TIMER_SLACK_MS = 50 };

struct unsaved {
    struct metric_key key;
    int64_t step;
    struct metric_sums sums;
    char texts[];
};

struct metric_store {
    struct core *core;
    const char *name;
    enum node_limit limit;
    void (*collect)(void *ctx);
    void *ctx;
    struct timer timer;
    unsigned jobs;
    bool closed;

    pthread_mutex_t samples_lock;
    struct map unsaved;

    pthread_mutex_t files_lock; /* lock before samples_lock */
    int64_t pruned_ms;
    int last_error;
    atomic_uint n_series; /* at the last pruning; the loop reads it without the lock */
};

struct job {
    struct pending_call call;
    struct metric_store *store;
    struct metric_query *query; /* NULL: the job only writes samples */
    int result;
};

static struct unsaved *new_unsaved_sample(struct metric_key key, int64_t step) {
    struct unsaved *u =
        mem_zalloc(sizeof *u + strlen(key.app) + strlen(key.service) + strlen(key.route) + 3);
    if (!u) return NULL;
    char *service = stpcpy(u->texts, key.app) + 1, *route = stpcpy(service, key.service) + 1;
    (void) stpcpy(route, key.route);
    u->key = (struct metric_key){u->texts, service, route};
    u->step = step;
    return u;
}

/* An allocation failure causes a gap. */
void metric_store_add(struct metric_store *m, struct metric_key key, int64_t time_ms,
                      const int64_t values[static METRIC_VALUES]) {
    const int64_t step = time_ms / SERIES_LONG_STEP_MS;
    struct metric_sums sample = {.samples = 1};
    auto_free char *id = mem_printf("%" PRId64 " %s %s %s", step, key.app, key.service, key.route);
    if (!id) return;
    for (size_t i = 0; i < METRIC_VALUES; i++) {
        sample.known |= values[i] < 0 ? 0 : 1U << i;
        sample.values[i] = values[i] < 0 ? 0 : (double) values[i];
    }
    pthread_mutex_lock(&m->samples_lock);
    struct unsaved *u = map_get(&m->unsaved, id);
    if (!u && (u = new_unsaved_sample(key, step)) && map_set(&m->unsaved, id, u) < 0)
        mem_free(steal_ptr(&u));
    if (u) metric_sums_add(&u->sums, &sample);
    pthread_mutex_unlock(&m->samples_lock);
}

static int open_directory(const struct metric_store *m) {
    char name[64], path[PATHS_FULL_MAX];
    snprintf(name, sizeof name, "metrics/%s", m->name);
    const int r = fd_mkdirs(AT_FDCWD, paths_state(&m->core->paths, name, path), 0700);
    const int fd = r < 0 ? -1 : open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return r < 0 ? r : fd < 0 ? -errno : fd;
}

/* Samples that cannot be written are dropped, so a full disk costs no memory. */
static void flush_unsaved_samples(struct metric_store *m, int directory) {
    bool prunes = clock_mono_ms() > m->pruned_ms + PRUNE_EVERY_MS || !m->pruned_ms;
    int error = directory < 0 ? directory : 0;
    if (!error && disk_has_less_than(directory, DISK_RESERVE_BYTES)) error = -ENOSPC;
    const bool may_write = !error;
    void *value;
    pthread_mutex_lock(&m->samples_lock);
    struct map taken = m->unsaved;
    m->unsaved = (struct map){0};
    pthread_mutex_unlock(&m->samples_lock);
    for (size_t i = 0; map_next(&taken, &i, NULL, &value);) {
        auto_free struct unsaved *u = value;
        const int r = may_write ? metric_files_add(directory, u->key, u->step, &u->sums) : 0;
        prunes |= r > 0;
        if (r < 0) error = r;
    }
    map_fini(&taken);
    const int n_series =
        prunes && directory >= 0 ? metric_files_prune(directory, clock_unix_ms()) : -1;
    if (n_series >= 0) {
        m->pruned_ms = clock_mono_ms();
        m->n_series = (unsigned) n_series;
    }
    if (error && error != m->last_error)
        log_warn("metrics.write", "of=%s err=\"%s\" next=\"leave a gap\"", m->name,
                 err_text(error));
    m->last_error = error;
}

static void flush_and_run_query(void *ctx) {
    struct job *j = ctx;
    struct metric_query *q = j->query;
    pthread_mutex_lock(&j->store->files_lock);
    auto_fd int directory = j->result = open_directory(j->store);
    flush_unsaved_samples(j->store, directory);
    pthread_mutex_unlock(&j->store->files_lock);
    if (q && directory >= 0 && !j->call.cancelled)
        j->result = metric_files_read(directory, q->app, &q->window, q->visit, q);
}

static void free_query(struct metric_query *q) {
    if (q->fini) q->fini(q);
    arena_fini(&q->arena);
    mem_free(q);
}

static void free_if_unused(struct metric_store *m) {
    if (!m->closed || m->jobs) return;
    pthread_mutex_destroy(&m->samples_lock);
    pthread_mutex_destroy(&m->files_lock);
    mem_free(m);
}

static void end_job(void *ctx) {
    auto_free struct job *j = ctx;
    struct bus_stream *s = j->query ? pending_call_detach_stream(&j->call) : NULL;
    if (s && j->query->arena.exhausted) j->result = -ENOMEM;
    if (s && j->result < 0)
        bus_fail(s, j->result, "cannot read the metrics: %s", err_text(j->result));
    else if (s)
        bus_respond_pb(s, j->query->response);
    if (j->query) free_query(j->query);
    if (!j->store->closed)
        core_set_limit_usage(j->store->core, j->store->limit, j->store->n_series, METRIC_FILES_MAX);
    j->store->jobs--;
    free_if_unused(j->store);
}

static struct job *new_job(struct metric_store *m) {
    struct job *j = core_require_alloc(mem_zalloc(sizeof *j));
    if (m->collect) m->collect(m->ctx);
    j->store = m;
    m->jobs++;
    return j;
}

void metric_store_query(struct metric_store *m, struct metric_query *q, struct bus_stream *s) {
    const char *of = q->app ? q->app : "";
    struct err why = {0};
    if (workq_check_queue_limit(&m->core->threads[CORE_WALKS], of, &why) < 0) {
        bus_fail(s, why.code, "%s", why.text);
        free_query(q);
        return;
    }
    struct job *j = new_job(m);
    j->query = q;
    pending_call_accept(&j->call, s);
    core_queue_job(m->core, CORE_WALKS, of, flush_and_run_query, end_job, j);
}

static void on_minute(void *ctx);

/* Writes just after each full minute, so that the samples from COLLECT lie within one time step. */
static void schedule_next_minute_flush(struct metric_store *m) {
    uv_update_time(m->core->loop);
    timer_start(&m->timer, m->core->loop,
                WRITE_EVERY_MS - clock_unix_ms() % WRITE_EVERY_MS + TIMER_SLACK_MS, on_minute, m);
}

static void on_minute(void *ctx) {
    struct metric_store *m = ctx;
    if (m->core->stop != CORE_RUNS) return; /* a new job would delay the agent's exit */
    core_queue_job(m->core, CORE_QUERIES, "", flush_and_run_query, end_job, new_job(m));
    schedule_next_minute_flush(m);
}

struct metric_store *metric_store_new(struct core *core, const char *name, enum node_limit limit,
                                      void (*collect)(void *ctx), void *ctx) {
    struct metric_store *m = mem_alloc(sizeof *m);
    if (!m) return NULL;
    *m = (struct metric_store){.core = core,
                               .name = name,
                               .limit = limit,
                               .collect = collect,
                               .ctx = ctx,
                               .samples_lock = PTHREAD_MUTEX_INITIALIZER,
                               .files_lock = PTHREAD_MUTEX_INITIALIZER};
    schedule_next_minute_flush(m);
    return m;
}

void metric_store_close(struct metric_store *m) {
    if (!m) return;
    timer_stop(&m->timer);
    if (m->collect) m->collect(m->ctx);
    flush_and_run_query(&(struct job){.store = m});
    m->closed = true;
    free_if_unused(m);
}
