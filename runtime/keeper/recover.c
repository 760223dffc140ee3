// SPDX-License-Identifier: Apache-2.0
/* Recovers records, running containers and FIFOs after a keeper restart.
 * Pidfds are opened before exit records are read, so a process that is already reaped has a record, or the anchor is
 * about to write it (anchor_fdstore.c). A pid must match its boot ID and start ticks (for tenants, its cgroup). */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "keeper.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"
#include "runtime/container/cgroup.h"

struct recovery {
    struct keeper *k;
    struct map forgotten;
    int error;
    size_t adopted;
};

static void read_closed(void *ctx, const struct record_closed *r) {
    struct recovery *v = ctx;
    if (r->what == RECORD_TASK_FORGOTTEN) {
        if (map_set(&v->forgotten, r->task, v) < 0) v->error = -ENOMEM;
        return;
    }
    struct task *t = keeper__task_get(v->k, r->task);
    if (t)
        t->closed = true;
    else
        v->error = -ENOMEM;
}

static void read_start(void *ctx, const struct record_start *r) {
    struct recovery *v = ctx;
    if (map_get(&v->forgotten, r->task)) return;
    struct task *t = keeper__task_get(v->k, r->task);
    struct attempt *known = t ? keeper__attempt_find(t, r->boot, r->attempt) : NULL;
    if (known && r->flags & RECORD_START_RESUMED) {
        known->start.flags = r->flags;
        keeper__attempt_set_pid(v->k, known, r->pid, r->start_ticks);
    }
    if (known) {
        known->start.flags |= r->flags & RECORD_START_RELAY_LOST;
        return;
    }
    struct attempt *a = t ? keeper__attempt_new(t, r) : NULL;
    if (!a) {
        v->error = -ENOMEM;
        return;
    }
    keeper__attempt_set_pid(v->k, a, r->pid, r->start_ticks);
    keeper__attempt_move(a, ATTEMPT_RUNNING); /* until its exit is known */
}

typedef void (*attempt_cb)(struct recovery *v, struct attempt *a);

static void each_living(struct recovery *v, attempt_cb f) {
    struct attempt_cursor cursor = {0};
    for (struct attempt *a; (a = keeper__attempt_next(v->k, &cursor));)
        if (a->state != ATTEMPT_ENDED) f(v, a);
}

static bool is_of_a_tenant(const struct keeper *k, const char *cgroups) {
    struct attempt_cursor cursor = {0};
    for (const struct attempt *a; (a = keeper__attempt_next(k, &cursor));)
        if (a->start.flags & RECORD_START_RELAYED &&
            cgroup_text_is_within(cgroups, k->paths.cgroup, a->start.cgroup))
            return true;
    return false;
}

/* Start ticks are told only after an execve(2), which a tenant's process can draw out by getting no processor. It cannot
 * leave its attempt's cgroup, and nothing there outlives pid 1 to get its number. */
static bool has_its_pid(const struct keeper *k, const struct record_start *r) {
    char path[32];
    auto_free char *cgroups = NULL;
    snprintf(path, sizeof path, "/proc/%d/cgroup", (int) r->pid);
    if (fd_read_file(AT_FDCWD, path, 65536, &cgroups, NULL) == 0) {
        bool within = cgroup_text_is_within(cgroups, k->paths.cgroup, r->cgroup);
        if (within ? r->flags & RECORD_START_RELAYED : is_of_a_tenant(k, cgroups)) return within;
    }
    return process_read_stat(r->pid).start_ticks == r->start_ticks;
}

static void find_process(struct recovery *v, struct attempt *a) {
    if (a->start.boot_hash != v->k->records.boot_hash) return; /* of a boot that is over */
    auto_fd int pidfd = sys_pidfd_open(a->start.pid, 0);
    if (pidfd < 0 || !has_its_pid(v->k, &a->start)) return;
    a->pidfd_awaiting = steal_fd(&pidfd);
}

static void find_streams(struct recovery *v, struct attempt *a) {
    char path[PATHS_FULL_MAX];
    struct stat st;
    if (stat(keeper__fifo_path(v->k, &a->out[0], path), &st) < 0) return; /* closed long ago */
    struct err err = {0};
    a->terminal.asked = a->start.flags & RECORD_START_TTY;
    if (keeper__streams_open(v->k, a, &err) < 0)
        log_error("log.lost", "task=%s err=\"%s\"", a->task->id, err.text);
}

static void adopt_or_end(struct recovery *v, struct attempt *a) {
    int pidfd = a->pidfd_awaiting;
    a->pidfd_awaiting = -1;
    if (a->start.flags & RECORD_START_RESUMES) { /* it has the host's root: no sandbox to enter */
        if (pidfd >= 0) (void) sys_pidfd_send_signal(pidfd, SIGKILL);
        fd_close(&pidfd);
        keeper__end_unknown(v->k, a);
        return;
    }
    if (pidfd < 0 && a->start.boot_hash == v->k->records.boot_hash) {
        keeper__await_record(v->k, a);
        return;
    }
    if (pidfd < 0) {
        keeper__end_unknown(v->k, a);
        return;
    }
    v->adopted++;
    keeper__watch(v->k, a, pidfd);
}

static void drop_forgotten(struct recovery *v) {
    const char *id;
    void *value;
    for (size_t i = 0; map_next(&v->forgotten, &i, &id, &value);) {
        struct task *t = keeper__task_find(v->k, id);
        v->k->stale += 4;
        if (t) keeper__task_drop(v->k, t);
    }
}

static void say_damage(const struct keeper *k) {
    static const char *const consequence[] = {
        [RECORDS_STARTS] = "the affected containers are no longer tracked",
        [RECORDS_EXITS] = "the affected exit codes may be reported as unknown",
        [RECORDS_CLOSED] = "tasks that were closed may be closed again",
        [RECORDS_UNSTARTED] = "interrupted starts may be reported as exits",
    };
    for (enum records_file f = RECORDS_STARTS; f <= RECORDS_UNSTARTED; f++) {
        struct records_damage d;
        int r = records_examine(&k->records, f, &d);
        if (r == 0 && !d.bad && !d.torn) continue;
        log_error("records.damage",
                  "file=\"%s/%s\" err=\"%s\" records=%llu first_byte=%llu torn_bytes=%llu "
                  "what=\"they are left out: %s\"",
                  k->paths.run, records_name(f), r < 0 ? err_text(r) : "checksum is wrong",
                  r < 0 ? 0ULL : (unsigned long long) d.bad,
                  r < 0 ? 0ULL : (unsigned long long) d.first_byte,
                  r < 0 ? 0ULL : (unsigned long long) d.torn, consequence[f]);
    }
}

int keeper__recover(struct keeper *k, struct err *err) {
    struct recovery v = {.k = k};
    say_damage(k);
    int r = records_read_closed(&k->records, read_closed, &v);
    if (r == 0) drop_forgotten(&v);
    if (r == 0) r = records_read_starts(&k->records, read_start, &v);
    if (r == 0) r = v.error;
    map_fini(&v.forgotten);
    if (r < 0) return err_set(err, r, "cannot read the start records in %s", k->paths.run);
    each_living(&v, find_process);
    each_living(&v, find_streams);
    keeper__read_exits(k);
    each_living(&v, adopt_or_end);
    keeper__lease_recover(k);
    keeper__compact(k);
    log_info("keeper.recovered", "tasks=%zu living=%zu", map_len(&k->tasks), v.adopted);
    return 0;
}
