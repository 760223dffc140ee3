// SPDX-License-Identifier: Apache-2.0
#include "agent/logs/archive.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/prepare/spec.h"
#include "proto/base/buf.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"

enum {
    SWEEP_SOON_MS = 1000,
    SWEEP_INTERVAL_MS = 60000,
    RETRY_MS = 5000,
    REMOVALS_MAX = 64, /* queued at once: task removals and the agent's shutdown wait for them */
    DISK_DIVISOR = 20, /* the default limit is 5% of the file system */
    UNKNOWN_DISK_LIMIT = 1 << 30,
    MESSAGE_BUDGET = 8 << 20,
    KEY_MAX = TENANT_FULL_MAX + 24,
};

struct log_archive {
    struct core *core;
    log_archive_leader_fn *leader;
    void *ctx;
    struct map logs;    /* task ID -> struct retained_log */
    uint64_t limit_mib; /* UINT64_MAX: the default */
    struct timer timer;
    int64_t due_ms;
    struct bus_stream *request; /* REMOVED_APPS in progress */
    struct buf response;
};

static void run_retention_sweep(void *ctx);

static void schedule_sweep_within(struct log_archive *a, int64_t ms) {
    if (ms < SWEEP_SOON_MS) ms = SWEEP_SOON_MS;
    int64_t due_ms = clock_mono_ms() + ms;
    if (!map_len(&a->logs) || (timer_active(&a->timer) && a->due_ms <= due_ms)) return;
    a->due_ms = due_ms;
    timer_start(&a->timer, a->core->loop, ms, run_retention_sweep, a);
}

/* ---- deleting files ---- */

struct removal {
    const char *state;
    char task[RETENTION_TASK_MAX];
    bool keep_marker;
};

static void remove_files(void *ctx) {
    const struct removal *j = ctx;
    int r = archive_files_remove(j->state, j->task, j->keep_marker);
    if (r < 0)
        log_warn("log.expire", "task=%s err=\"%s\" next=\"retry at the next start\"", j->task,
                 err_text(r));
}

static void queue_expired_log_removals(struct log_archive *a) {
    size_t queued = 0;
    map_each (struct retained_log, log, &a->logs) {
        if (log->state == log->on_disk) continue;
        if (queued++ == REMOVALS_MAX) {
            schedule_sweep_within(a, SWEEP_SOON_MS);
            return;
        }
        struct removal *j = core_require_alloc(mem_zalloc(sizeof *j));
        j->state = a->core->paths.state;
        memcpy(j->task, log->task, sizeof j->task);
        j->keep_marker = log->state == RETENTION_EXPIRED;
        core_queue_job(a->core, CORE_REMOVALS, log->info->app, remove_files, mem_free, j);
        log->on_disk = log->state;
        if (log->state == RETENTION_DELETED) retained_log_free(map_del(&a->logs, log->task));
    }
}

/* ---- removed apps ---- */

static const char *app_instance_key(const char *app, uint64_t instance, char buf[static KEY_MAX]) {
    snprintf(buf, KEY_MAX, "%" PRIx64 "/%s", instance, app);
    return buf;
}

static void delete_logs_of_removed_app(struct log_archive *a, const Orlop__AppInstance *removed) {
    map_each (struct retained_log, log, &a->logs)
        if (log->info->app_instance == removed->instance && str_eq(log->info->app, removed->app))
            log->state = RETENTION_DELETED;
}

static void on_response(void *ctx, struct bus_stream *, const uint8_t *body, size_t len) {
    buf_add(&((struct log_archive *) ctx)->response, body, len);
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct log_archive *a = ctx;
    const Orlop__AppInstances *m = NULL;
    SCOPED_ARENA(arena, MESSAGE_BUDGET);
    a->request = NULL;
    if (!err->code && !buf_error(&a->response) && a->core->stop == CORE_RUNS)
        m = arena_unpack(&arena, &orlop__app_instances__descriptor, buf_str(&a->response),
                         a->response.len);
    buf_fini(&a->response);
    for (size_t i = 0; m && i < m->n_apps; i++) delete_logs_of_removed_app(a, m->apps[i]);
    if (m) queue_expired_log_removals(a);
    if (!m) schedule_sweep_within(a, RETRY_MS);
}

static int query_leader_for_removed_apps(struct log_archive *a) {
    static const struct bus_stream_ops ops = {.data = on_response, .closed = on_closed};
    struct bus_conn *leader = a->leader(a->ctx);
    if (!leader || a->request) return -EAGAIN;
    Orlop__AppInstances m = ORLOP__APP_INSTANCES__INIT;
    auto_free Orlop__AppInstance *apps =
        core_require_alloc(mem_array(map_len(&a->logs) + 1, sizeof *apps));
    auto_free Orlop__AppInstance **list =
        core_require_alloc(mem_array(map_len(&a->logs) + 1, sizeof(void *)));
    struct map seen = {0};
    char key[KEY_MAX];
    void *value;
    m.apps = list;
    for (size_t i = 0; map_next(&a->logs, &i, NULL, &value);) {
        const Orlop__RetainedLog *info = ((struct retained_log *) value)->info;
        if (map_get(&seen, app_instance_key(info->app, info->app_instance, key))) continue;
        (void) map_set(&seen, key, a); /* a duplicate is harmless */
        Orlop__AppInstance *one = &apps[m.n_apps];
        orlop__app_instance__init(one);
        one->app = info->app;
        one->instance = info->app_instance;
        list[m.n_apps++] = one;
    }
    map_fini(&seen);
    buf_init(&a->response, MESSAGE_BUDGET);
    return bus_request_pb(leader, ORLOP__HISTORY_METHOD__REMOVED_APPS, &m.base, &ops, a,
                          &a->request);
}

/* ---- the sweep ---- */

static uint64_t size_limit(const struct log_archive *a, const struct disk_space *disk) {
    if (a->limit_mib != UINT64_MAX) return a->limit_mib << 20;
    return disk->bytes ? disk->bytes / DISK_DIVISOR : UNKNOWN_DISK_LIMIT;
}

static void run_retention_sweep(void *ctx) {
    struct log_archive *a = ctx;
    if (a->core->stop != CORE_RUNS) return;
    auto_free struct retained_log **v =
        core_require_alloc(mem_array(map_len(&a->logs) + 1, sizeof(void *)));
    int64_t now_ms = clock_unix_ms(), next_ms = now_ms + SWEEP_INTERVAL_MS;
    struct disk_space disk;
    size_t n = 0;
    void *value;
    for (size_t i = 0; map_next(&a->logs, &i, NULL, &value);) v[n++] = value;
    if (disk_space_read(a->core->paths.state, &disk) < 0 ||
        retention_plan(v, n, now_ms, size_limit(a, &disk), disk) < 0)
        schedule_sweep_within(a, RETRY_MS);
    for (size_t i = 0; i < n; i++)
        if (v[i]->state == RETENTION_KEPT && v[i]->info->expires_unix_ms < next_ms)
            next_ms = v[i]->info->expires_unix_ms;
    queue_expired_log_removals(a);
    if (query_leader_for_removed_apps(a) < 0) schedule_sweep_within(a, RETRY_MS);
    schedule_sweep_within(a, next_ms - now_ms);
}

/* ---- the index ---- */

/* One-off containers and job runs keep their logs until they are removed, and no longer. */
struct retained_log *log_archive_entry_for_task(const Orlop__TaskSpec *spec) {
    Orlop__RetainedLog m = ORLOP__RETAINED_LOG__INIT;
    const Orlop__Logging *l = spec->spec->logging;
    char name[SPEC_NAME_MAX];
    if (spec->spec->oneoff) return NULL;
    spec_task_name(spec, name);
    m.app = spec->app;
    m.app_instance = spec->app_instance;
    m.service = spec->service;
    m.name = *spec->spec->container_name ? spec->spec->container_name : name;
    m.revision = spec->revision;
    m.last_unix_ns = clock_unix_ns();
    m.expires_unix_ms = clock_unix_ms() + (l && l->has_retention
                                               ? (int64_t) l->retention_ms
                                               : (int64_t) LOGGING_RETENTION_DAYS * LOGGING_DAY_MS);
    m.tenant_disk_bytes = spec->disk_bytes;
    return core_require_alloc(retained_log_new(spec->task, &m));
}

void log_archive_index_deleted_task(struct log_archive *a, struct retained_log *stored) {
    if (!a) {
        retained_log_free(stored);
        return;
    }
    if (stored) retained_log_free(map_del(&a->logs, stored->task));
    if (stored && map_set(&a->logs, stored->task, stored) < 0)
        core_fatal("cannot index a log", -ENOMEM);
    schedule_sweep_within(a, SWEEP_SOON_MS);
}

int log_archive_select(const struct log_archive *a, const Orlop__LogsRequest *q,
                       struct log_selection *ret) {
    const char *task;
    void *value;
    int r = 0;
    for (size_t i = 0; !r && map_next(&a->logs, &i, NULL, &value);)
        r = retention_select_if_matching(q, value, ret);
    /* The scheduler deletes a task before this node does. */
    for (size_t i = 0; !r && map_next(astore_tasks(a->core->store), &i, &task, &value);) {
        if (map_get(&a->logs, task)) continue;
        struct retained_log *log = log_archive_entry_for_task(((struct astore_task *) value)->spec);
        if (log) r = retention_select_if_matching(q, log, ret);
        retained_log_free(log);
    }
    return r;
}

int log_archive_new(struct core *c, log_archive_leader_fn *leader, void *ctx,
                    struct log_archive **ret) {
    const char *limit = getenv("ORLOP_RETAINED_LOGS_MIB");
    struct log_archive *a = mem_alloc(sizeof *a);
    if (!a) return -ENOMEM;
    *a = (struct log_archive){.core = c, .leader = leader, .ctx = ctx, .limit_mib = UINT64_MAX};
    if (!str_empty(limit) && str_to_u64(limit, UINT32_MAX, &a->limit_mib) < 0)
        log_warn("log.retain",
                 "err=\"ORLOP_RETAINED_LOGS_MIB is not a number\" next=\"using the default\"");
    int r = archive_files_load(c->paths.state, &a->logs);
    if (r < 0) log_warn("log.retain", "err=\"%s\" next=\"ignoring older logs\"", err_text(r));
    schedule_sweep_within(a, SWEEP_SOON_MS);
    *ret = a;
    return 0;
}

void log_archive_free(struct log_archive *a) {
    static const struct bus_stream_ops ignore = {0};
    void *log;
    if (!a) return;
    if (a->request) {
        bus_stream_accept(a->request, &ignore, NULL);
        bus_cancel(a->request);
        buf_fini(&a->response);
    }
    timer_stop(&a->timer);
    for (size_t i = 0; map_next(&a->logs, &i, NULL, &log);) retained_log_free(log);
    map_fini(&a->logs);
    mem_free(a);
}
