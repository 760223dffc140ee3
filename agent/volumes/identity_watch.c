// SPDX-License-Identifier: Apache-2.0
#include "agent/volumes/identity_watch.h"

#include <sys/stat.h>

#include "agent/prepare/volume_identity.h"
#include "proto/model/disk_space.h"

enum { CHECK_INTERVAL_MS = 5000, REPORTED_MAX = 1024 };

static void start_check(void *ctx);

/* Not on the event loop, where a disk that hangs would stop the heartbeats. */
static struct disk_space measure_separate_disk(const struct paths *p) {
    char path[PATHS_FULL_MAX];
    struct stat state, volumes;
    struct disk_space space;
    paths_state(p, "volumes", path);
    const bool is_separate =
        stat(p->state, &state) == 0 && stat(path, &volumes) == 0 && state.st_dev != volumes.st_dev;
    return is_separate && disk_space_read(path, &space) == 0 ? space : (struct disk_space){0};
}

static void run_check(void *ctx) {
    struct identity_watch *w = ctx;
    w->measured = measure_separate_disk(&w->core->paths);
    volume_identity_check_all(&w->core->paths, &w->found);
}

static void on_checked(void *ctx) {
    struct identity_watch *w = ctx;
    w->has_checked = true;
    if (!w->closed && w->n_reported == w->with_files.n) {
        strv_fini(&w->with_files);
        w->with_files = w->found;
        w->found = (struct strv){0};
        w->n_reported = 0;
    }
    strv_fini(&w->found);
    disk_space_to_pb(&w->measured, &w->disk);
    if (!w->closed) timer_start(&w->timer, w->core->loop, CHECK_INTERVAL_MS, start_check, w);
}

static void start_check(void *ctx) {
    struct identity_watch *w = ctx;
    if (w->core->stop == CORE_RUNS)
        core_queue_job(w->core, CORE_QUERIES, "", run_check, on_checked, w);
}

void identity_watch_start(struct identity_watch *w, struct core *core) {
    w->core = core;
    timer_start(&w->timer, core->loop, 0, start_check, w);
}

void identity_watch_close(struct identity_watch *w) {
    w->closed = true;
    timer_stop(&w->timer);
    strv_fini(&w->with_files);
    w->n_reported = 0;
    strv_fini(&w->missing);
}

Orlop__VolumeReport *identity_watch_report(struct identity_watch *w) {
    strv_fini(&w->missing);
    if (!w->has_checked) return NULL;

    orlop__volume_report__init(&w->report);
    w->report.incomplete = volume_identity_list_missing(&w->missing, REPORTED_MAX) != 0;
    w->report.missing = w->missing.v;
    w->report.n_missing = w->missing.n;
    w->report.disk = w->disk.bytes ? &w->disk : NULL;

    const size_t left = w->with_files.n - w->n_reported;
    w->report.n_with_files = left < REPORTED_MAX ? left : REPORTED_MAX;
    w->report.with_files = left ? w->with_files.v + w->n_reported : NULL;
    w->n_reported += w->report.n_with_files;
    return &w->report;
}
