// SPDX-License-Identifier: Apache-2.0
#include "spawn.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sched.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "launcher.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"

struct pipes {
    int status[2], go[2];
};

static void close_pipes(struct pipes *p) {
    for (int i = 0; i < 2; i++) {
        fd_close(&p->status[i]);
        fd_close(&p->go[i]);
    }
}

/* An emptied pipe keeps its page for the next write: a child whose sandbox has no memory left can
 * still say so. */
static int keep_a_page(const int pipe[2]) {
    char byte = 0;
    return write(pipe[1], &byte, 1) == 1 && read(pipe[0], &byte, 1) == 1 ? 0 : -errno;
}

static int open_pipes(struct pipes *p, bool with_go, struct err *err) {
    *p = (struct pipes){{-1, -1}, {-1, -1}};
    int r = pipe2(p->status, O_CLOEXEC) < 0 ? -errno : 0;
    if (r == 0) r = keep_a_page(p->status);
    if (r == 0 && fcntl(p->status[0], F_SETFL, O_NONBLOCK) < 0) r = -errno;
    if (r == 0 && with_go && pipe2(p->go, O_CLOEXEC) < 0) r = -errno;
    /* The workload's own streams will lie there: nothing that is still needed may. */
    if (r == 0 && (p->status[0] < 3 || p->status[1] < 3 || (with_go && p->go[0] < 3))) r = -EBADF;
    if (r == 0) return 0;
    close_pipes(p);
    return err_set(err, r, "cannot make pipes");
}

/* Field 22 of /proc/PID/stat; the name in field 2 may hold anything, so count from its last ')'. */
static int read_start_ticks(pid_t pid, uint64_t *ret) {
    char path[32], text[1024];
    snprintf(path, sizeof path, "/proc/%d/stat", pid);
    auto_fd int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return -errno;
    ssize_t n = fd_read_full(fd, text, sizeof text - 1);
    if (n < 0) return (int) n;
    text[n] = 0;
    char *at = strrchr(text, ')');
    for (int field = 2; at && field < 22; field++) at = strchr(at + 1, ' ');
    if (!at) return -EBADMSG;
    char *end = strchr(at + 1, ' ');
    if (!end) return -EBADMSG;
    *end = 0;
    return str_to_u64(at + 1, UINT64_MAX, ret);
}

static void kill_and_reap(int pidfd) {
    siginfo_t info;
    (void) sys_pidfd_send_signal(pidfd, SIGKILL); /* it may have ended by itself */
    while (waitid(P_PIDFD, (id_t) pidfd, &info, WEXITED) < 0 && errno == EINTR) {
    }
}

int spawn__pid_of(int pidfd, pid_t *ret) {
    char path[48];
    auto_free char *text = NULL;
    uint32_t pid;
    snprintf(path, sizeof path, "/proc/self/fdinfo/%d", pidfd);
    int r = fd_read_file(AT_FDCWD, path, 4096, &text, NULL);
    if (r < 0) return r;
    char *at = strstr(text, "\nPid:\t");
    if (!at) return -EINVAL; /* no pidfd */
    at += strlen("\nPid:\t");
    at[strcspn(at, "\n")] = 0;
    if (str_to_u32(at, INT32_MAX, &pid) < 0 || pid == 0) return -ESRCH; /* "-1": it has ended */
    *ret = (pid_t) pid;
    return 0;
}

int container_resumed(pid_t pid, struct container_process *ret, struct err *err) {
    auto_fd int pidfd = sys_pidfd_open(pid, 0);
    int r = pidfd < 0 ? pidfd : read_start_ticks(pid, &ret->start_ticks);
    if (r < 0) return err_set(err, r, "cannot find process %d", pid);
    ret->pid = pid;
    ret->pidfd = steal_fd(&pidfd);
    return 0;
}

static void run_child(void *child) {
    child__run(child);
}

static pid_t clone_child(struct child *c, struct clone_args *args) {
    if (c->launcher) return launcher_clone(c->launcher, args, run_child, c);
    pid_t pid = sys_clone3(args, sizeof *args);
    if (pid == 0) child__run(c);
    return pid;
}

/* The one who goes there. It shares our descriptors, so that the child's pidfd is ours. */
[[noreturn]] static void leave_child(struct child *c, struct clone_args *args, const int *pidfd,
                                     int answer) {
    args->flags |= CLONE_PARENT;
    args->exit_signal = 0; /* with CLONE_PARENT it is ours: SIGCHLD */
    pid_t pid = sys_clone3(args, sizeof *args);
    if (pid == 0) child__run(c);
    int left = pid < 0 ? (int) pid : *pidfd;
    (void) !write(answer, &left, sizeof left);
    _exit(0);
}

/* Born into a pid namespace of its own below that of c->within, and our child. Only who is in the upper one
 * may make the lower one: a helper goes there, and ends. */
static pid_t clone_within(struct child *c, struct clone_args *args, int *ret_pidfd) {
    auto_fd int own = open("/proc/self/ns/pid", O_RDONLY | O_CLOEXEC);
    int p[2], left = -ECHILD;
    if (own < 0 || pipe2(p, O_CLOEXEC | O_NONBLOCK) < 0) return -errno;
    auto_fd int in = p[0];
    auto_fd int out = p[1];
    if (setns(c->within, CLONE_NEWPID) < 0) return -errno;
    struct clone_args helper = {.flags = CLONE_FILES, .exit_signal = SIGCHLD};
    pid_t pid = sys_clone3(&helper, sizeof helper);
    if (pid == 0) leave_child(c, args, ret_pidfd, out);
    ensure(setns(own, CLONE_NEWPID) == 0);
    if (pid < 0) return pid;
    while (waitpid(pid, NULL, 0) < 0 && errno == EINTR) {
    }
    if (read(in, &left, sizeof left) != sizeof left) return -ECHILD; /* the child ends without us */
    if (left < 0) return left;
    *ret_pidfd = left;
    int r = spawn__pid_of(left, &pid);
    if (r == 0) return pid;
    kill_and_reap(left);
    fd_close(ret_pidfd);
    return r;
}

[[noreturn]] static void leave_bare_child(struct child *c, struct clone_args *args, int answer) {
    const int also[] = {c->clone_cgroup, answer};
    args->flags = (args->flags | CLONE_PARENT) & ~(uint64_t) CLONE_PIDFD;
    args->exit_signal = 0;
    pid_t pid = child__close_others(c, also, array_len(also));
    if (pid == 0) pid = sys_clone3(args, sizeof *args);
    if (pid == 0) child__run(c);
    (void) !write(answer, &pid, sizeof pid);
    _exit(0);
}

/* In a cgroup that is frozen, or that has used up its time, a child does not get to close anything: with our descriptors
 * it would keep the streams of others from ending. So a helper outside closes them, and clones it. */
static pid_t clone_bare(struct child *c, struct clone_args *args, int *ret_pidfd) {
    int p[2];
    if (pipe2(p, O_CLOEXEC | O_NONBLOCK) < 0) return -errno;
    auto_fd int in = p[0];
    auto_fd int out = p[1];
    pid_t pid = sys_clone(SIGCHLD, NULL);
    if (pid == 0) leave_bare_child(c, args, out);
    if (pid < 0) return pid;
    while (waitpid(pid, NULL, 0) < 0 && errno == EINTR) {
    }
    if (read(in, &pid, sizeof pid) != sizeof pid) return -ECHILD;
    if (pid < 0) return pid;
    *ret_pidfd = sys_pidfd_open(pid, 0); /* our child, and not reaped */
    if (*ret_pidfd < 0) (void) kill(pid, SIGKILL);
    return *ret_pidfd < 0 ? *ret_pidfd : pid;
}

int spawn__clone(struct child *c, uint64_t flags, bool with_go, struct container_process *ret,
                 struct err *err) {
    struct pipes pipes;
    int r = open_pipes(&pipes, with_go, err);
    if (r < 0) return r;
    c->process.status_fd = pipes.status[1];
    c->process.go_fd = pipes.go[0];

    static uint64_t ignored = UINT64_MAX; /* asked once: 64 system calls */
    if (ignored == UINT64_MAX) ignored = child__ignored_signals();
    c->ignored_signals = ignored;

    int pidfd = -1;
    struct clone_args args = {
        .flags = flags | CLONE_PIDFD | CLONE_CLEAR_SIGHAND,
        .pidfd = (uint64_t) (uintptr_t) &pidfd,
        .exit_signal = SIGCHLD,
    };
    if (c->clone_cgroup >= 0) {
        args.flags |= CLONE_INTO_CGROUP;
        args.cgroup = (unsigned) c->clone_cgroup;
    }
    bool bare = c->clone_cgroup >= 0 && c->where && c->where->hostile;
    pid_t pid = c->within > 0 ? clone_within(c, &args, &pidfd)
                : bare        ? clone_bare(c, &args, &pidfd)
                              : clone_child(c, &args);
    if (pid < 0) {
        close_pipes(&pipes);
        return err_set(err, pid, "clone");
    }
    uint64_t ticks;
    r = read_start_ticks(pid, &ticks);
    if (r < 0) {
        kill_and_reap(pidfd);
        fd_close(&pidfd);
        close_pipes(&pipes);
        return err_set(err, r, "cannot read the start time of process %d", pid);
    }
    *ret =
        (struct container_process){.pid = pid, .pidfd = pidfd, .start_ticks = ticks, .master = -1};
    ret->status_fd = steal_fd(&pipes.status[0]);
    ret->go_fd = steal_fd(&pipes.go[1]);
    close_pipes(&pipes);
    return 0;
}

/* Children made between the two setns are born into the other's pid namespace. A keeper that could
 * not come back would start its next sandbox in there. */
int spawn__clone_into(int pidfd, struct child *c, uint64_t flags, bool with_go,
                      struct container_process *ret, struct err *err) {
    auto_fd int own = open("/proc/self/ns/pid", O_RDONLY | O_CLOEXEC);
    if (own < 0) return err_set(err, -errno, "cannot open the current pid namespace");
    if (setns(pidfd, CLONE_NEWPID) < 0)
        return err_set(err, -errno, "cannot enter the container's pid namespace");
    int r = spawn__clone(c, flags, with_go, ret, err);
    ensure(setns(own, CLONE_NEWPID) == 0);
    return r;
}
