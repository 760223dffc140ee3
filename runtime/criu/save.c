// SPDX-License-Identifier: Apache-2.0
/* CRIU runs in the container's network and UTS namespaces, so it does not dump them. It seizes the
 * frozen processes with ptrace, thaws the cgroup to run code in them, and freezes it again before
 * detaching. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/paths.h"
#include "runtime/container/cgroup.h"
#include "runtime/container/criu.h"
#include "runtime/criu/commands.h"
#include "runtime/criu/parse.h"
#include "runtime/criu/run.h"

enum { MOUNTINFO_BYTES = 64 << 20, STATUS_BYTES = 1 << 20 };

struct members {
    struct map pids;
    int error;
};

static void add_pid_to_set(pid_t pid, void *arg) {
    struct members *m = arg;
    char key[16];
    snprintf(key, sizeof key, "%d", (int) pid);
    if (map_set(&m->pids, key, m) < 0) m->error = -ENOMEM;
}

static bool has_parent_outside_cgroup(const struct members *m, const char *pid) {
    char path[32];
    auto_free char *status = NULL;
    snprintf(path, sizeof path, "/proc/%.16s/status", pid);
    if (fd_read_file(AT_FDCWD, path, STATUS_BYTES, &status, NULL) < 0) return false;
    char *parent = strstr(status, "\nPPid:\t");
    if (!parent) return false;
    parent += strlen("\nPPid:\t");
    parent[strcspn(parent, "\n")] = 0;
    return !map_get(&m->pids, parent);
}

/* CRIU would silently omit an `orlop exec` process, and would abort if that process's client disconnected
 * during the dump. */
static int check_no_exec_processes(const struct criu_save *s, struct err *err) {
    struct members m = {0};
    const char *pid;
    size_t n = 0;
    int r = cgroup_list_processes(s->cgroup_parent, s->cgroup, add_pid_to_set, &m);
    for (size_t i = 0; map_next(&m.pids, &i, &pid, NULL);)
        n += !str_eq(pid, s->pid) && has_parent_outside_cgroup(&m, pid);
    map_fini(&m.pids);
    if (r < 0 || m.error)
        return err_set(err, r < 0 ? r : m.error, "cannot list the container's processes");
    if (n <= str_eq(s->probes, "1")) return 0;
    return err_say(err, -EBUSY, "an `orlop exec` or hook process is running in the container");
}

static int list_stdio_fifo_ids(const char *streams, struct strv *ret, struct err *err) {
    static const char *const endings[CRIU_STREAMS] = {"in", "out", "err"};
    for (size_t i = 0; i < CRIU_STREAMS; i++) {
        char path[PATHS_FULL_MAX + 8], name[48] = "";
        struct statx sx;
        snprintf(path, sizeof path, "%s.%s", streams, endings[i]);
        if (statx(AT_FDCWD, path, 0, STATX_INO | STATX_MNT_ID, &sx) == 0)
            snprintf(name, sizeof name, "file[%llx:%llx]", sx.stx_mnt_id, sx.stx_ino);
        if (strv_add(ret, name) < 0) return err_set(err, -ENOMEM, "standard streams");
    }
    return 0;
}

static int list_external_mounts(struct strv *ret, struct err *err) {
    auto_free char *container_mounts = NULL, *host_mounts = NULL;
    int r = fd_read_file(CRIU_SUBJECT, "mountinfo", CRIU_OUTSIDE_BYTES, &container_mounts, NULL);
    if (r == 0)
        r = fd_read_file(AT_FDCWD, "/proc/self/mountinfo", MOUNTINFO_BYTES, &host_mounts, NULL);
    return r < 0 ? err_set(err, r, "cannot read the container's mounts")
                 : criu_parse_external_mounts(container_mounts, host_mounts, ret, err);
}

static int write_external_resource_list(const struct strv *externals, struct err *err) {
    auto_fd int fd = openat(CRIU_DIR, CRIU_OUTSIDE, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int r = fd < 0 ? -errno : 0;
    for (size_t i = 0; r == 0 && i < externals->n; i++)
        r = fd_write_all(fd, externals->v[i], strlen(externals->v[i]) + 1);
    return r < 0 ? err_set(err, r, "cannot write the list of external mounts") : 0;
}

static int enter_namespace(const char *namespace, int kind, struct err *err) {
    auto_fd int fd = openat(CRIU_SUBJECT, namespace, O_RDONLY | O_CLOEXEC);
    return fd < 0 || setns(fd, kind) < 0
               ? err_set(err, -errno, "cannot enter the container's namespace %s", namespace)
               : 0;
}

static int dump(const struct criu_save *s, const struct strv *externals, struct err *err) {
    struct run run = {0};
    int r = enter_namespace("ns/net", CLONE_NEWNET, err);
    if (r == 0) r = enter_namespace("ns/uts", CLONE_NEWUTS, err);
    if (r == 0 && unshare(CLONE_NEWNS) < 0)
        r = err_set(err, -errno, "cannot make a mount namespace");
    if (r == 0) r = run_begin(&run, s->criu, "dump", err);
    run_add_argument(&run, "--tree=%s", s->pid);
    run_add_argument(&run, "--leave-running");
    run_add_argument(&run, "--freeze-cgroup=/proc/%d/fd/%d", (int) getpid(), CRIU_FREEZER);
    run_add_argument(&run, "--ghost-limit=1G"); /* files that are open and deleted */
    for (size_t i = 0; i < externals->n; i++) {
        if (i >= CRIU_STREAMS)
            run_add_argument(&run, "--external=mnt[%s]:m%zu", externals->v[i], i);
        else if (*externals->v[i])
            run_add_argument(&run, "--external=%s", externals->v[i]);
    }
    if (r == 0) r = run_criu(&run, false, err);
    run_fini(&run);
    return r;
}

int criu_save(const struct criu_save *s, struct err *err) {
    struct strv externals = {0};
    struct pollfd agent = {.fd = CRIU_RESPONSE};
    pid_t pid = _Fork();
    if (pid < 0) return err_set(err, -errno, "cannot fork");
    if (pid > 0) _exit(0);
    int r = check_no_exec_processes(s, err);
    if (r == 0) r = list_stdio_fifo_ids(s->streams, &externals, err);
    if (r == 0) r = list_external_mounts(&externals, err);
    if (r == 0) r = write_external_resource_list(&externals, err);
    if (r == 0) r = dump(s, &externals, err);
    strv_fini(&externals);
    /* An agent that cancelled has thawed the cgroup, but CRIU may have frozen it again. */
    if (poll(&agent, 1, 0) == 1) (void) cgroup_freeze(s->cgroup_parent, s->cgroup, false, NULL);
    return r;
}
