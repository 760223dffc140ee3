// SPDX-License-Identifier: Apache-2.0
/* Saves a container's memory with an orlop-criu helper (runtime/container/criu.h). */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/core/process.h"
#include "agent/health/health.h"
#include "agent/prepare/cgroup_name.h"
#include "agent/prepare/criu.h"
#include "agent/prepare/dirs.h"
#include "agent/prepare/memory.h"
#include "agent/prepare/spec.h"
#include "agent/snapshot/memory.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/model/microvm.h"
#include "runtime/container/cgroup.h"
#include "runtime/container/criu.h"

struct criu_saving {
    uv_poll_t poll;
    int answer;
    memory_done done;
    void *ctx;
};

/* Fails if another task that is running or about to start can write T's volumes. */
static int check_no_other_volume_writer(const struct rec *rec, const struct task *t,
                                        struct err *err) {
    char name[SPEC_NAME_MAX];
    map_each (const struct task, o, &rec->tasks) {
        if (o == t || !o->st || (!task_holds(o) && (task_must_stop(o) || o->state > TASK_CLOSING)))
            continue;
        const char *target = criu_find_shared_written_mount(t->st->spec, o->st->spec);
        if (target)
            return err_say(err, -EBUSY,
                           "%s can write its volume at %s, where criu would follow links as root",
                           spec_task_name(o->st->spec, name), target);
    }
    return 0;
}

static int check_can_checkpoint(struct asnapshots *p, const struct task *t,
                                const Orlop__CaptureRequest *q, struct err *err) {
    struct criu_programs programs;
    int r = criu_check_task_supported(t->st->spec, &programs, err);
    if (r < 0) return r;
    const char *target = criu_find_uncaptured_volume(t->st->spec, q);
    if (!target) return check_no_other_volume_writer(&p->core->rec, t, err);
    return err_say(err, -EOPNOTSUPP,
                   "cannot save its memory: the snapshot excludes its volume at %s, which another "
                   "app also uses",
                   target);
}

void memory_container_deny_unsafe_resume(const struct core *c, const struct task *t) {
    char dir[PREPARE_PATH_MAX], path[PREPARE_PATH_MAX + 16];
    struct err why = {0};
    if (!t->st->orders.swap || microvm_wanted(t->st->spec->spec)) return;
    snprintf(path, sizeof path, "%s/" PREPARE_MEMORY, prepare_task_dir(&c->paths, t->id, dir));
    if (check_no_other_volume_writer(&c->rec, t, &why) < 0 && access(path, F_OK) == 0)
        prepare_memory_save_resume_result(&c->paths, t->id, why.text);
}

/* The lock is in the attempt's private directory. A container could take a lock on its cgroup. */
static int open_criu_lock(const struct paths *paths, const struct task *t, int flags) {
    char sandbox[TASK_SANDBOX_MAX], dir[PREPARE_PATH_MAX], path[PREPARE_PATH_MAX + 16];
    task_sandbox_name(t->id, t->boot, t->attempt, sandbox);
    snprintf(path, sizeof path, "%s/criu.lock", prepare_private_dir(paths, sandbox, dir));
    int fd = open(path, flags | O_RDWR | O_NOFOLLOW | O_CLOEXEC, 0600);
    return fd < 0 ? -errno : fd;
}

static int take_criu_lock(const struct paths *paths, const struct task *t) {
    auto_fd int fd = open_criu_lock(paths, t, O_CREAT);
    if (fd < 0) return fd;
    return fcntl(fd, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK}) < 0 ? -errno : steal_fd(&fd);
}

/* Ignores micro-VMs, whose sandbox can write to that directory and forge the lock. */
bool memory_container_is_locked_by_criu(const struct paths *paths, const struct task *t) {
    struct flock lock = {.l_type = F_WRLCK};
    auto_fd int fd = t->st && !microvm_wanted(t->st->spec->spec) ? open_criu_lock(paths, t, 0) : -1;
    return fd >= 0 && fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

static int start_helper(struct paths *paths, const struct task *t, int folder, int answer,
                        struct err *err) {
    struct criu_programs programs;
    char verb[] = "save", pid[16], sandbox[TASK_SANDBOX_MAX], cgroup[CGROUP_NAME_MAX],
         streams[PATHS_FULL_MAX + TASK_SANDBOX_MAX];
    int r = criu_check_task_supported(t->st->spec, &programs, err);
    if (r < 0) return r;
    task_sandbox_name(t->id, t->boot, t->attempt, sandbox);
    cgroup_name_of_task(paths, t, cgroup);
    snprintf(pid, sizeof pid, "%d", (int) t->run.pid);
    snprintf(streams, sizeof streams, "%s/fifo/%s", paths->run, sandbox);
    auto_fd int process = process_open_by_start_time(t->run.pid, t->run.start_ticks);
    if (process < 0) return err_say(err, -EBUSY, "the container has just exited");
    auto_fd int freezer = cgroup_open_freezer(paths->cgroup, cgroup);
    if (freezer < 0) return err_set(err, freezer, "cannot open its cgroup");
    auto_fd int lock = take_criu_lock(paths, t);
    if (lock < 0) return err_set(err, lock, "cannot lock it for criu");
    char probes[] = {health_is_probing(t) ? '1' : '0', 0};
    const char *argv[] = {programs.helper, verb,    programs.criu, pid, paths->cgroup,
                          cgroup,          streams, probes,        NULL};
    const struct program_fd fds[] = {{answer, CRIU_RESPONSE},
                                     {folder, CRIU_DIR},
                                     {process, CRIU_SUBJECT},
                                     {freezer, CRIU_FREEZER},
                                     {lock, CRIU_LOCK}};
    pid_t helper;
    r = program_spawn(programs.helper, argv, fds, array_len(fds), true, &helper);
    if (r < 0) return err_set(err, r, "cannot start %s", programs.helper);
    (void) program_wait(helper); /* brief, because the helper detaches */
    return 0;
}

static void on_criu_response(uv_poll_t *h, int, int) {
    struct criu_saving *s = container_of(h, struct criu_saving, poll);
    struct criu_response a;
    uv_poll_stop(h);
    if (read(s->answer, &a, sizeof a) != sizeof a)
        err_say(&a.err, -EIO, "orlop-criu exited without a response");
    else if (a.err.code)
        err_wrap(&a.err, -EIO, "cannot save its memory");
    s->done(s->ctx, &a.err);
}

static int start_checkpoint(struct asnapshots *p, struct task *t, int folder, memory_done done,
                            void *ctx, void **saving, struct err *err) {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0) return err_set(err, -errno, "cannot create a pipe");
    auto_fd int from = ends[0], to = ends[1];
    int r = criu_save_privileges(t->st->spec->spec, folder, err);
    if (r == 0) r = start_helper(&p->core->paths, t, folder, to, err);
    if (r < 0) return r;
    struct criu_saving *s = core_require_alloc(mem_zalloc(sizeof *s));
    *s = (struct criu_saving){.answer = steal_fd(&from), .done = done, .ctx = ctx};
    r = uv_poll_init(p->core->loop, &s->poll, s->answer);
    if (r == 0) r = uv_poll_start(&s->poll, UV_READABLE, on_criu_response);
    if (r < 0) core_fatal("cannot poll the output of orlop-criu", r);
    *saving = s;
    return 0;
}

static void on_saving_closed(uv_handle_t *h) {
    mem_free(container_of(h, struct criu_saving, poll));
}

/* Closes the pipe before the thaw, so that whichever of agent and helper acts last thaws the
 * cgroup. */
static void end_checkpoint(void *saving) {
    struct criu_saving *s = saving;
    uv_close((uv_handle_t *) &s->poll, on_saving_closed);
    fd_close(&s->answer);
}

const struct memory_ops memory_of_containers = {
    .check = check_can_checkpoint, .save = start_checkpoint, .end = end_checkpoint};
