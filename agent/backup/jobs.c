// SPDX-License-Identifier: Apache-2.0
#include "agent/backup/jobs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/backup/step.h"
#include "agent/core/job_thread.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/model/backup.h"

#define BACKUP_TEMP BACKUP_DIR "/tmp"

enum { BACKUP_JOB_ARENA_BYTES = 256 << 20 };

static int (*const backup_steps[])(struct backup_step *s) = {
    [ORLOP__NODE_BACKUP_REQUEST__STEP__CHECK] = backup_step_check_and_unlock,
    [ORLOP__NODE_BACKUP_REQUEST__STEP__UPLOAD] = backup_step_upload,
    [ORLOP__NODE_BACKUP_REQUEST__STEP__DOWNLOAD] = backup_step_download,
    [ORLOP__NODE_BACKUP_REQUEST__STEP__INIT] = backup_step_init,
    [ORLOP__NODE_BACKUP_REQUEST__STEP__LIST] = backup_step_list,
    [ORLOP__NODE_BACKUP_REQUEST__STEP__COMMIT] = backup_step_commit_catalog,
    [ORLOP__NODE_BACKUP_REQUEST__STEP__EXPIRE] = backup_step_expire,
    [ORLOP__NODE_BACKUP_REQUEST__STEP__READ] = backup_step_read_catalog,
    [ORLOP__NODE_BACKUP_REQUEST__STEP__LOAD_IMAGES] = backup_step_load_images,
    [ORLOP__NODE_BACKUP_REQUEST__STEP__OPEN] = backup_step_open_as_owner,
    [ORLOP__NODE_BACKUP_REQUEST__STEP__CLAIM] = backup_step_claim_ownership,
    [ORLOP__NODE_BACKUP_REQUEST__STEP__VERIFY] = backup_step_verify,
    [ORLOP__NODE_BACKUP_REQUEST__STEP__ADD_KEYS] = backup_step_add_keys,
    [ORLOP__NODE_BACKUP_REQUEST__STEP__REMOVE_KEYS] = backup_step_remove_keys,
    [ORLOP__NODE_BACKUP_REQUEST__STEP__ADD_NODE_KEY] = backup_step_add_node_key,
};

/* Freed when it has neither a stream nor a thread. */
struct backup_job {
    struct list link;
    struct core *core;
    struct bus_stream *stream;
    struct job_thread *thread;
    atomic_bool cancel;
    _Atomic uint64_t progress_bytes;
    _Atomic(char *) progress_error; /* owned by the thread that takes it out */
    struct backup_step step;        /* owned by the thread, as are the fields below */
    char cache[PATHS_FULL_MAX], temp[PATHS_FULL_MAX];
    int result;
};

static void remove_temp_dir(const char *path) {
    int r = fd_remove_tree(AT_FDCWD, path);
    if (r < 0) log_warn("backup.cleanup", "path=\"%s\" err=\"%s\"", path, err_text(r));
}

/* ---- on the job's thread ---- */

static void note_backup_progress(void *ctx, uint64_t bytes, const char *error) {
    struct backup_job *j = ctx;
    j->progress_bytes = bytes;
    if (*error) mem_free(atomic_exchange(&j->progress_error, mem_strdup(error)));
    job_thread_notify(j->thread);
}

static int create_job_temp_dir(struct backup_job *j) {
    int r = fd_mkdirs(AT_FDCWD, paths_state(j->step.paths, BACKUP_TEMP, j->temp), 0700);
    if (r < 0) return r;
    paths_state(j->step.paths, BACKUP_TEMP "/XXXXXX", j->temp);
    r = mkdtemp(j->temp) ? open(j->temp, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    return r < 0 ? -errno : r;
}

static void run_backup_job(void *ctx) {
    struct backup_job *j = ctx;
    struct backup_step *s = &j->step;
    const Orlop__BackupRepository *repository = s->request->repository;
    auto_fd int dir = s->dir = create_job_temp_dir(j);
    if (dir < 0) {
        j->result = err_set(&s->err, dir, "cannot create %s", j->temp);
        return;
    }
    s->path = j->temp;
    s->restic = (struct restic){.repository = repository,
                                .password = *repository->node_password ? repository->node_password
                                                                       : repository->passphrase,
                                .key_id = repository->node_key_id,
                                .cache_dir = paths_state(s->paths, BACKUP_DIR "/cache", j->cache),
                                .temp_dir = j->temp,
                                .cancel = &j->cancel,
                                .progress = note_backup_progress,
                                .ctx = j};
    buf_init(&s->output, BACKUP_CATALOG_MAX);
    j->result = backup_steps[s->request->step](s);
    buf_fini(&s->output);
    remove_temp_dir(j->temp);
}

/* ---- on the loop ---- */

static void free_backup_job_if_unused(struct backup_job *j) {
    if (j->stream || j->thread) return;
    list_del(&j->link);
    arena_fini(&j->step.arena);
    mem_free(j->progress_error);
    mem_free(j);
}

static void send_backup_progress(void *ctx) {
    struct backup_job *j = ctx;
    Orlop__NodeBackupResponse m = ORLOP__NODE_BACKUP_RESPONSE__INIT;
    m.bytes = j->progress_bytes;
    auto_free char *error = atomic_exchange(&j->progress_error, NULL);
    m.message = error;
    if (j->stream && (m.bytes || error) && bus_send_pb(j->stream, &m.base) < 0) {
        /* the next report replaces it */
    }
}

static void on_backup_job_done(void *ctx) {
    struct backup_job *j = ctx;
    j->thread = NULL;
    j->core->jobs--;
    j->step.response.done = true;
    if (j->stream && j->result < 0) bus_fail(j->stream, j->result, "%s", j->step.err.text);
    if (j->stream && j->result >= 0) bus_respond_pb(j->stream, &j->step.response.base);
    free_backup_job_if_unused(j);
}

static void on_backup_stream_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct backup_job *j = ctx;
    (void) err;
    j->stream = NULL;
    j->cancel = true;
    free_backup_job_if_unused(j);
}

static int start_backup_job(struct backup_job *j, struct err *err) {
    static const struct job_thread_ops ops = {run_backup_job, send_backup_progress,
                                              on_backup_job_done};
    const Orlop__NodeBackupRequest *q = j->step.request;
    if (j->core->stop != CORE_RUNS) return err_say(err, -ESHUTDOWN, "the agent is shutting down");
    if (!q || !q->repository || !q->info) return err_say(err, -EBADMSG, "malformed request");
    if (!q->step || (size_t) q->step >= array_len(backup_steps))
        return err_say(err, -ENOSYS, "unknown backup step");
    int r = job_thread_start(j->core->loop, &ops, j, &j->thread);
    if (r < 0) {
        j->thread = NULL;
        return err_set(err, r, "cannot start a thread");
    }
    j->core->jobs++;
    return 0;
}

void backup_jobs_handle_request(struct list *jobs, struct core *core, struct image_store *images,
                                struct bus_stream *s, const uint8_t *body, size_t len) {
    static const struct bus_stream_ops ops = {.closed = on_backup_stream_closed};
    struct err err = {0};
    struct backup_job *j = core_require_alloc(mem_zalloc(sizeof *j));
    j->core = core;
    j->stream = s;
    j->step = (struct backup_step){
        .response = ORLOP__NODE_BACKUP_RESPONSE__INIT, .paths = &core->paths, .images = images};
    arena_init(&j->step.arena, BACKUP_JOB_ARENA_BYTES);
    j->step.request =
        arena_unpack(&j->step.arena, &orlop__node_backup_request__descriptor, body, len);
    list_add_tail(jobs, &j->link);
    bus_stream_accept(s, &ops, j);
    if (start_backup_job(j, &err) < 0) bus_fail(s, err.code, "%s", err.text);
}

void backup_jobs_init(struct list *jobs, const struct paths *paths) {
    char path[PATHS_FULL_MAX];
    list_init(jobs);
    remove_temp_dir(paths_state(paths, BACKUP_TEMP, path));
}

void backup_jobs_cancel(struct list *jobs) {
    list_each_entry (struct backup_job, j, jobs, link)
        if (j->stream) bus_fail(j->stream, ESHUTDOWN, "the agent is shutting down");
}
