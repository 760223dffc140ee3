// SPDX-License-Identifier: Apache-2.0
/* Steps that exec in the container retry until their timeout: the keeper may be down or busy, and a new agent may
 * not have recovered the container's configuration yet. */
#include "agent/snapshot/quiesce.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/core/keeper_client.h"
#include "agent/health/health.h"
#include "agent/health/hooks.h"
#include "agent/prepare/cgroup_name.h"
#include "agent/prepare/memory.h"
#include "agent/prepare/spec.h"
#include "agent/snapshot/memory.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "proto/model/microvm.h"
#include "runtime/container/cgroup.h"

enum {
    STILL_AGAIN_MS = 100,
    STILL_NOTE_BYTES = 1 << 20,
    STILL_PATH_MAX = PATHS_FULL_MAX + CGROUP_NAME_MAX
};
#define STILL_NOTES "stilled"

enum still_step { STILL_BEFORE, STILL_SYNC, STILL_READY, STILL_AFTER };

struct quiesce {
    struct asnapshots *part;
    struct list link;
    struct arena arena;
    Orlop__CaptureTask *what;
    char cgroup[CGROUP_NAME_MAX]; /* "": the task was not running */
    char name[SPEC_NAME_MAX];
    uint32_t attempt;
    bool had_ended, frozen, executing;
    bool if_resumed;                 /* run `after` only if resumed from saved memory */
    const struct memory_ops *memory; /* NULL: memory is not saved */
    void *saving;
    int folder;
    enum still_step step;
    int64_t until_ms;
    struct hooks_exec exec;
    struct err result;
    struct timer timer;
    quiesce_done done;
    void *ctx;
};

static struct task *quiesced_task(const struct quiesce *s) {
    struct task *t = rec_task(&s->part->core->rec, s->what->task);
    return t && t->st ? t : NULL;
}

static bool has_processes(const struct task *t) {
    return t && t->state >= TASK_RUNNING && t->state <= TASK_CLOSING;
}

static bool is_starting(const struct task *t) {
    return t && (t->state == TASK_NEW || t->state == TASK_PREPARING || t->state == TASK_STARTING);
}

static const char *recovery_record_path(const struct quiesce *s, char buf[static STILL_PATH_MAX]) {
    snprintf(buf, STILL_PATH_MAX, "%s/" STILL_NOTES "/%s", s->part->core->paths.run, s->cgroup);
    return buf;
}

/* ---- the steps ---- */

static void on_quiesce_timer(void *ctx);

static void abandon_exec(struct quiesce *s) {
    if (s->executing) klink_exec_abandon(s->part->klink, s->exec.id);
    s->executing = false;
    tail_free(steal_ptr(&s->exec.output));
}

static void free_quiesce(struct quiesce *s) {
    abandon_exec(s);
    list_del(&s->link);
    timer_stop(&s->timer);
    arena_fini(&s->arena);
    mem_free(s);
}

static void begin_step(struct quiesce *s, enum still_step step) {
    abandon_exec(s);
    s->step = step;
    s->until_ms = clock_mono_ms() + QUIESCE_HOOK_MS;
    timer_start(&s->timer, s->part->core->loop, 0, on_quiesce_timer, s);
}

static void end_step(struct quiesce *s, const char *failure) {
    static const char *const what[] = {[STILL_BEFORE] = "its `before` hook",
                                       [STILL_SYNC] = "flushing its page cache",
                                       [STILL_AFTER] = "its `after` hook"};
    char path[STILL_PATH_MAX];
    if (failure) err_say(&s->result, -EIO, "%s: %s failed: %s", s->name, what[s->step], failure);
    if (s->step == STILL_BEFORE && !failure) {
        begin_step(s, STILL_SYNC);
        return;
    }
    quiesce_done done = s->done; /* the last step frees S */
    void *ctx = s->ctx;
    const struct err result = s->result;
    if (s->step == STILL_AFTER) {
        if (failure) log_warn("snapshot.hook", "task=%s err=\"%s\"", s->what->task, s->result.text);
        if (*s->cgroup) (void) unlink(recovery_record_path(s, path));
        free_quiesce(s);
    } else {
        abandon_exec(s);
        timer_stop(&s->timer);
        s->step = STILL_READY;
    }
    if (done) done(ctx, &result);
}

static void on_command_closed(void *ctx, int status, int32_t wait_status, const struct err *err) {
    struct quiesce *s = container_of((struct hooks_exec *) ctx, struct quiesce, exec);
    s->executing = false;
    if (klink_exec_is_retryable(status))
        timer_start(&s->timer, s->part->core->loop, STILL_AGAIN_MS, on_quiesce_timer, s);
    else
        end_step(s, status < 0    ? err->text
                    : wait_status ? tail_summary(s->exec.output, wait_status)
                                  : NULL);
}

static const struct klink_exec_ops command_ops = {.closed = on_command_closed};

/* A guest of an older release ignores `sync` and harmlessly copies PATH instead. */
static int request_guest_sync(struct quiesce *s, struct task *t, struct err *err) {
    Orlop__KeeperCopy copy = ORLOP__KEEPER_COPY__INIT;
    Orlop__KeeperExec e = ORLOP__KEEPER_EXEC__INIT;
    auto_fd int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    if (null < 0) return err_set(err, -errno, "/dev/null");
    copy.sync = true;
    copy.path = "/etc/hostname";
    e.task = t->id;
    e.copy = &copy;
    e.upkeep = true;
    e.fd_stderr = 1;
    e.fd_seccomp = -1;
    const int fds[] = {null, tail_fd(s->exec.output)};
    int r =
        klink_exec(s->part->klink, &e, fds, array_len(fds), &command_ops, &s->exec, &s->exec.id);
    return r < 0 ? err_set(err, r, "cannot send a request to the container monitor") : 0;
}

/* Returns 1 if a command started, 0 if this step has none, or a negative errno. */
static int start_hook_or_guest_sync(struct quiesce *s, struct err *err) {
    struct task *t = quiesced_task(s);
    const Orlop__Hook *hook = s->step == STILL_BEFORE ? s->what->before : s->what->after;
    if (!*s->cgroup || !t || (s->step == STILL_SYNC ? !microvm_wanted(t->st->spec->spec) : !hook))
        return 0;
    if (t->state == TASK_NEW) return -EAGAIN;
    if (!has_processes(t) || t->attempt != s->attempt) return 0;
    if (s->if_resumed) {
        char why_not[ERR_TEXT_MAX];
        enum prepare_memory known =
            prepare_memory_read_resume_result(&s->part->core->paths, t, why_not);
        if (known != PREPARE_MEMORY_RESUMED) return known == PREPARE_MEMORY_COLD ? 0 : -EAGAIN;
    }
    if (t->run.freezing && s->step == STILL_AFTER) return -EAGAIN;
    if (t->run.freezing) {
        err_say(&s->result, 0,
                s->step == STILL_SYNC ? "%s was paused: data that it had not flushed to its disks"
                                      : "%s was paused: its hooks did not run",
                s->name);
        s->what->after = NULL;
        return 0;
    }
    if (t->run.made != MADE_DESCRIBED) return -EAGAIN;
    abandon_exec(s);
    int r = tail_new(s->part->core->loop, &s->exec.output);
    if (r < 0) return err_set(err, r, "cannot create a pipe");
    r = s->step == STILL_SYNC ? request_guest_sync(s, t, err)
                              : hooks_exec(s->part->klink, t, hook, &s->exec, err);
    return r < 0 ? r : 1;
}

static void on_quiesce_timer(void *ctx) {
    struct quiesce *s = ctx;
    struct err err = {0};
    int64_t left_ms = s->until_ms - clock_mono_ms();
    if (left_ms <= 0 || s->executing) {
        end_step(s, "timed out after a minute");
        return;
    }
    int r = start_hook_or_guest_sync(s, &err);
    s->executing = r == 1;
    if (r == 1 || r == -EAGAIN || r == -ENOTCONN)
        timer_start(&s->timer, s->part->core->loop, r == 1 ? left_ms : STILL_AGAIN_MS,
                    on_quiesce_timer, s);
    else
        end_step(s, r < 0 ? err.text : NULL);
}

/* ---- for the capture ---- */

static struct quiesce *new_quiesce(struct asnapshots *p, const void *what, size_t len) {
    struct quiesce *s = core_require_alloc(mem_zalloc(sizeof *s));
    s->part = p;
    s->exec.ops = &command_ops;
    arena_init(&s->arena, ASNAPSHOTS_REQUEST_BUDGET);
    s->what = arena_unpack(&s->arena, &orlop__capture_task__descriptor, what, len);
    list_add_tail(&p->stills, &s->link);
    return s;
}

/* Lets the next agent resume the task after a crash. No fsync: a reboot makes it obsolete. */
static int write_recovery_record(const struct quiesce *s, const uint8_t *what, size_t len,
                                 struct err *err) {
    char path[STILL_PATH_MAX];
    int r = fd_mkdirs(AT_FDCWD, paths_run(&s->part->core->paths, STILL_NOTES, path), 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", path);
    auto_fd int fd =
        open(recovery_record_path(s, path), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0 && errno == EEXIST)
        return err_say(err, -EBUSY, "%s is still busy with the previous snapshot", s->name);
    r = fd < 0 ? -errno : fd_write_all(fd, what, len);
    if (r < 0) (void) unlink(path);
    return r < 0 ? err_set(err, r, "cannot write %s", path) : 0;
}

int quiesce_begin(struct asnapshots *p, const Orlop__CaptureTask *what, quiesce_done done,
                  void *ctx, struct quiesce **ret, struct err *err) {
    size_t len;
    auto_free uint8_t *packed = core_require_alloc(pb_pack(&what->base, &len));
    struct quiesce *s = new_quiesce(p, packed, len);
    core_require_alloc(s->what);
    const struct task *t = quiesced_task(s);
    snprintf(s->name, sizeof s->name, "task %.64s", what->task);
    if (t) spec_task_name(t->st->spec, s->name);
    s->attempt = t ? t->attempt : 0;
    s->had_ended = t && t->state > TASK_CLOSING;
    if (has_processes(t)) cgroup_name_of_task(&p->core->paths, t, s->cgroup);
    int r = quiesce_check_not_restarted(s, err);
    if (r == 0 && *s->cgroup) r = write_recovery_record(s, packed, len, err);
    if (r < 0) {
        free_quiesce(s);
        return r;
    }
    s->done = done;
    s->ctx = ctx;
    begin_step(s, STILL_BEFORE);
    *ret = s;
    return 0;
}

int quiesce_check_not_restarted(const struct quiesce *s, struct err *err) {
    const struct task *t = quiesced_task(s);
    bool ended = t && t->state > TASK_CLOSING;
    bool same = !t || (t->attempt == s->attempt && !is_starting(t) &&
                       (*s->cgroup || (!has_processes(t) && ended == s->had_ended)));
    return same ? 0 : err_say(err, -EBUSY, "%s is starting: try again", s->name);
}

bool quiesce_enable_memory_dump(struct quiesce *s, int folder) {
    s->memory = *s->cgroup ? memory_ops_of(quiesced_task(s)) : NULL;
    s->folder = folder;
    return s->memory != NULL;
}

static int check_still_running_for_dump(const struct quiesce *s, struct err *err) {
    const struct task *t = quiesced_task(s);
    int r = quiesce_check_not_restarted(s, err);
    if (r < 0 || !s->memory || (t && t->state == TASK_RUNNING && !t->run.freezing)) return r;
    return err_say(err, -EBUSY, "%s was stopped or paused meanwhile: try again", s->name);
}

bool quiesce_uses_vm_pause(const struct quiesce *s) {
    return s->memory && s->memory->stand;
}

int quiesce_freeze(struct quiesce *s, struct err *err) {
    struct task *t = quiesced_task(s);
    int r = check_still_running_for_dump(s, err);
    if (r < 0 || !has_processes(t)) return r < 0 ? r : 1;
    if (memory_container_is_locked_by_criu(&s->part->core->paths, t)) return 0;
    s->frozen = t->parts.stilled = true;
    health_ignore_failure(t);
    r = quiesce_uses_vm_pause(s) ? s->memory->stand(s->part, t, &s->saving, err)
                                 : cgroup_freeze(s->part->core->paths.cgroup, s->cgroup, true, err);
    return r < 0 ? err_wrap(err, r, "%s", s->name) : r;
}

static void on_memory_saved(void *ctx, const struct err *err) {
    struct quiesce *s = ctx;
    s->result = *err;
    if (*err->text) err_say(&s->result, err->code, "%s: %s", s->name, err->text);
    s->done(s->ctx, &s->result);
}

int quiesce_start_memory_dump(struct quiesce *s, struct err *err) {
    int r = check_still_running_for_dump(s, err);
    if (r < 0 || !s->memory) return r;
    r = s->memory->save(s->part, quiesced_task(s), s->folder, on_memory_saved, s, &s->saving, err);
    return r < 0 ? err_wrap(err, r, "%s", s->name) : 1;
}

static void thaw_cgroup(const struct quiesce *s) {
    struct err err = {0};
    int r = cgroup_freeze(s->part->core->paths.cgroup, s->cgroup, false, &err);
    if (r < 0 && r != -ENOENT)
        log_error("snapshot.thaw", "cgroup=%s err=\"%s\"", s->cgroup, err.text);
}

void quiesce_thaw_and_run_after_hook(struct quiesce *s, quiesce_done done, void *ctx) {
    struct task *t = rec_task(&s->part->core->rec, s->what->task);
    if (s->saving) s->memory->end(steal_ptr(&s->saving));
    if (t && s->frozen) t->parts.stilled = false;
    if (s->frozen && !(t && t->attempt == s->attempt && t->run.freezing)) thaw_cgroup(s);
    s->done = done;
    s->ctx = ctx;
    s->result = (struct err){0};
    begin_step(s, STILL_AFTER);
}

void quiesce_cancel_callbacks(struct asnapshots *p, const void *ctx) {
    list_each_entry (struct quiesce, s, &p->stills, link)
        if (s->ctx == ctx) s->done = NULL;
}

void quiesce_run_hook_if_resumed(struct asnapshots *p, struct task *t) {
    const Orlop__SnapshotPolicy *hooks = t->st->spec->spec->snapshot;
    Orlop__CaptureTask what = ORLOP__CAPTURE_TASK__INIT;
    struct quiesce *s = NULL;
    struct err err = {0};
    if (!hooks || !hooks->after) return;
    what.task = t->id;
    what.after = hooks->after;
    if (quiesce_begin(p, &what, NULL, NULL, &s, &err) < 0) {
        log_warn("snapshot.hook", "task=%s err=\"%s\"", t->id, err.text);
        return;
    }
    s->if_resumed = true;
    begin_step(s, STILL_AFTER);
}

/* --- recovery after an agent restart ---------------------------------------------------------- */

/* A container that the user paused stays frozen; the reconciler manages it. */
static void recover_quiesce(struct asnapshots *p, int dir, const char *cgroup) {
    auto_free char *packed = NULL;
    char id[TASK_ID_MAX], sandbox[TASK_SANDBOX_MAX];
    size_t len = 0;
    if (fd_read_file(dir, cgroup, STILL_NOTE_BYTES, &packed, &len) < 0) len = 0;
    struct quiesce *s = new_quiesce(p, packed ? packed : "", len);
    snprintf(s->cgroup, sizeof s->cgroup, "%.*s", (int) sizeof s->cgroup - 1, cgroup);
    snprintf(id, sizeof id, "%.*s", (int) strcspn(cgroup, "-"), cgroup);
    snprintf(s->name, sizeof s->name, "task %s", id);
    const struct astore_task *st = astore_task(p->core->store, id);
    if (!st || !st->last.frozen) thaw_cgroup(s);
    if (st) task_sandbox_name(id, st->last.boot, st->last.attempt, sandbox);
    log_warn("snapshot.resume", "task=%s next=\"resumed\"", id);
    if (s->what && st && str_starts(cgroup, sandbox)) {
        s->attempt = st->last.attempt;
        begin_step(s, STILL_AFTER);
    } else {
        (void) unlinkat(dir, cgroup, 0);
        free_quiesce(s);
    }
}

void quiesce_recover_after_restart(struct asnapshots *p) {
    char path[PATHS_FULL_MAX];
    DIR *d = opendir(paths_run(&p->core->paths, STILL_NOTES, path));
    if (!d) return;
    for (struct dirent *e; (e = readdir(d)) != NULL;)
        if (*e->d_name != '.') recover_quiesce(p, dirfd(d), e->d_name);
    closedir(d);
}

void quiesce_free_all(struct asnapshots *p) {
    list_each_safe (it, &p->stills) free_quiesce(list_entry(it, struct quiesce, link));
}
