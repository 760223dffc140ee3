// SPDX-License-Identifier: Apache-2.0
#include "agent/task/stopped_root.h"

#include <errno.h>

#include "agent/core/job_thread.h"
#include "agent/prepare/stopped_fs.h"
#include "agent/task/actions.h"
#include "agent/volumes/mount_helper.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"

enum { SPEC_BUDGET = 64 << 20, POLL_INTERVAL_MS = 50, WAIT_MAX_MS = 30000 };

struct job {
    struct agent *agent;
    struct arena arena; /* has a copy of the spec, because the task can be deleted meanwhile */
    struct stopped_fs fs;
    int64_t deadline_ms; /* for the cleanup that precedes the copy */
    size_t n_placed;
    struct timer next;
    int result; /* a negative errno, or at the end the root's descriptor */
    struct err err;
    copy_root_cb cb;
    void *ctx;
};

static void job_free(struct job *j) {
    timer_stop(&j->next);
    prepared_free(j->fs.out);
    arena_fini(&j->arena);
    mem_free(j);
}

static void finish_job(void *ctx) {
    struct job *j = ctx;
    j->cb(j->ctx, j->result, &j->err);
    job_free(j);
}

static int start_thread(struct job *j, const struct job_thread_ops *ops, struct err *err) {
    int r = job_thread_start(j->agent->core.loop, ops, j, NULL);
    return r < 0 ? err_set(err, r, "cannot start the copy thread") : 0;
}

static void assemble_fs(void *ctx) {
    struct job *j = ctx;
    j->result = stopped_fs_attach_mounts(&j->fs, &j->err);
    prepared_release_fds_and_spec(j->fs.out); /* releasing a mount can block */
}

static void mount_next_or_assemble(void *ctx);

static void on_mount_done(void *ctx, int fd, bool file, const struct err *err) {
    struct job *j = ctx;
    Orlop__SandboxMount *m = j->fs.out->places[j->n_placed++].mount;
    m->file = file;
    if (fd >= 0)
        j->fs.out->fds[m->fd] = fd;
    else
        j->fs.unavailable[m->fd] = *err;
    /* After a failure, the mount helper must not be called from its callback. */
    timer_start(&j->next, j->agent->core.loop, 0, mount_next_or_assemble, j);
}

static void mount_next_or_assemble(void *ctx) {
    static const struct job_thread_ops ops = {.run = assemble_fs, .done = finish_job};
    struct job *j = ctx;
    const struct prepared *out = j->fs.out;
    if (j->result == 0 && j->n_placed < out->n_places) {
        const struct prepared_mount *p = &out->places[j->n_placed];
        int root = p->how.fills ? out->fds[out->spec.fd_root] : -1;
        mount_helper_mount(j->agent->places, p, root, on_mount_done, j);
        return;
    }
    j->agent->core.jobs--;
    int r = j->result < 0 ? j->result : start_thread(j, &ops, &j->err);
    if (r == 0) return;
    j->result = r;
    finish_job(j);
}

static void prepare_fs(void *ctx) {
    struct job *j = ctx;
    j->result = stopped_fs_prepare(&j->fs, &j->err);
    if (j->result < 0) prepared_release_fds_and_spec(j->fs.out);
}

/* The other tasks of a replica on this node. */
struct siblings {
    bool has_newer, older_is_active;
};

static struct siblings find_other_replica_tasks(const struct agent *a, const Orlop__TaskSpec *own) {
    struct siblings found = {0};
    map_each (const struct task, t, &a->core.rec.tasks) {
        const Orlop__TaskSpec *s = t->st ? t->st->spec : NULL;
        if (!s || s->slot != own->slot || !str_eq(s->service, own->service) ||
            !str_eq(s->app, own->app))
            continue;
        found.has_newer |= s->assigned_idx > own->assigned_idx;
        found.older_is_active |= s->assigned_idx < own->assigned_idx && t->state < TASK_GONE;
    }
    return found;
}

/* A task that has never run must inherit its predecessor's files before the copy creates its directories. Those would
 * hide the predecessor's from the next start. */
static int inherit_or_reuse_volumes(struct job *j, struct err *err) {
    const struct task *t = rec_task(&j->agent->core.rec, j->fs.in.task->task);
    if (!t || !t->st) return err_say(err, -ENOENT, "the container was removed");
    const struct siblings siblings = find_other_replica_tasks(j->agent, t->st->spec);
    const char *volume = actions_volume_going(j->agent, t);
    if (volume) return err_say(err, -EAGAIN, "volume %s is being removed; retry", volume);
    j->fs.reuse_volumes = j->fs.in.has_run || siblings.has_newer;
    if (!j->fs.reuse_volumes && siblings.older_is_active)
        return err_say(err, -EAGAIN, "the replica's previous container is still stopping; retry");
    j->fs.in.borrowed = actions_find_borrowed(j->agent, t, &j->arena);
    return j->fs.reuse_volumes ? 0 : actions_inherit(j->agent, t, err);
}

/* `stop` returns before the cleanup is done, so a copy that follows it may have to wait. */
static void start_when_ready(void *ctx) {
    static const struct job_thread_ops ops = {.run = prepare_fs, .done = mount_next_or_assemble};
    struct job *j = ctx;
    const struct core *core = &j->agent->core;
    int r = inherit_or_reuse_volumes(j, &j->err);
    if (r == -EAGAIN && core->stop == CORE_RUNS && clock_mono_ms() < j->deadline_ms) {
        timer_start(&j->next, core->loop, POLL_INTERVAL_MS, start_when_ready, j);
        return;
    }
    if (r == 0) r = start_thread(j, &ops, &j->err);
    if (r == 0) return;
    j->result = r;
    mount_next_or_assemble(j);
}

void stopped_root_mount_for_copy(struct agent *a, const struct task *t,
                                 const Orlop__CopyRequest *req, copy_root_cb cb, void *ctx) {
    struct job *j = core_require_alloc(mem_zalloc(sizeof *j));
    j->agent = a;
    j->cb = cb;
    j->ctx = ctx;
    arena_init(&j->arena, SPEC_BUDGET);
    j->fs.in = (struct prepare_input){
        .paths = &a->core.paths,
        .images = a->images,
        .task = core_require_alloc(arena_copy(&j->arena, &t->st->spec->base)),
        .owner = t->st->owner,
        .has_run = t->run.started_unix_ms != 0};
    j->fs.path = req->path;
    j->fs.write = req->write;
    j->fs.root_only = req->one_mount && !req->write && str_eq(req->path, "/");
    j->fs.out = core_require_alloc(prepared_new());
    j->deadline_ms = clock_mono_ms() + WAIT_MAX_MS;
    a->core.jobs++; /* while it needs the image store and the mount helper */
    timer_start(&j->next, a->core.loop, 0, start_when_ready, j);
}
