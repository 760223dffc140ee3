// SPDX-License-Identifier: Apache-2.0
/* Exec into a container. A child enters the namespaces and drops privileges with the same code as a start. Only then
 * does it fork into the PID namespace (handover.h), so a container with CAP_SYS_PTRACE never sees a more privileged
 * process. This briefly uses one extra slot of `pids` and `ulimits.nproc`. */
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "cgroup.h"
#include "handover.h"
#include "mounts.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"
#include "rlimits.h"
#include "spawn.h"
#include "terminal.h"

/* --- finding the sandbox --- */

/* Descriptors made through /proc/PID are the target's only if it still lives afterwards: its pid
 * can be given to another only once it is gone. */
static int check_alive(int pidfd, struct err *err) {
    int r = sys_pidfd_send_signal(pidfd, 0);
    return r < 0 ? err_say(err, -ESRCH, "the container has exited") : 0;
}

static int open_root(int pidfd, pid_t pid, struct err *err) {
    char path[48];
    snprintf(path, sizeof path, "/proc/%d/root", pid);
    auto_fd int fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int r = fd < 0 ? -errno : 0;
    int alive = check_alive(pidfd, err);
    if (alive < 0) return alive;
    if (r == -ENOENT) return err_say(err, -ESRCH, "the container has exited"); /* not reaped yet */
    return r < 0 ? err_set(err, r, "cannot access the container's root") : steal_fd(&fd);
}

/* Not by /proc/PID/root: that waits while the process is within execve(2), which a tenant's can be for long by getting
 * no processor. */
static int open_namespace_root(int pidfd, struct err *err) {
    auto_fd int own = open("/proc/thread-self/ns/mnt", O_RDONLY | O_CLOEXEC);
    auto_fd int root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    auto_fd int cwd = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (own < 0 || root < 0 || cwd < 0 || unshare(CLONE_FS) < 0) /* from the other threads */
        return err_set(err, -errno, "cannot open the current mount namespace");
    if (setns(pidfd, CLONE_NEWNS) < 0)
        return errno == ESRCH ? err_say(err, -ESRCH, "the container has exited")
                              : err_set(err, -errno, "cannot access the container's root");
    int fd = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) fd = err_set(err, -errno, "cannot access the container's root");
    /* Else all that follows would happen there. */
    ensure(setns(own, CLONE_NEWNS) == 0 && fchdir(root) == 0 && chroot(".") == 0 &&
           fchdir(cwd) == 0);
    return fd;
}

/* The ACL of an id-mapped overlay is never cached, but the kernel does not need it for the directory's owner. */
static int open_pts(int root, bool cached) {
    struct stat st;
    (void) !faccessat(root, ".", X_OK, 0); /* caches the ACL of other file systems */
    bool as_owner = cached && fstat(root, &st) == 0 && userns_range_of(st.st_uid);
    if (as_owner) userns_create_files_as(st.st_uid);
    int fd = sys_openat2(root, "dev/pts", O_PATH | O_DIRECTORY, 0,
                         RESOLVE_IN_ROOT | RESOLVE_NO_SYMLINKS | RESOLVE_NO_MAGICLINKS |
                             (cached ? RESOLVE_CACHED : 0));
    if (as_owner) userns_create_files_as(0);
    return fd;
}

/* A devpts has no links and no names that its users could make, so an fd of its root is safe to
 * open ptmx by. On the way to it no symlink is followed; what is there must be a devpts, and not
 * the host's, should somebody have bound that one in. The way to a mount is in the kernel's cache: to
 * ask a file system is to wait for the lock of whatever folder pid 1 has made its root. */
int container_open_devpts(int pidfd, bool hostile, struct err *err) {
    pid_t pid;
    int r = spawn__pid_of(pidfd, &pid);
    if (r < 0) return err_set(err, r, "the container's pid");
    auto_fd int root = hostile ? open_namespace_root(pidfd, err) : open_root(pidfd, pid, err);
    if (root < 0) return root;
    auto_fd int fd = open_pts(root, hostile);
    if (fd == -EAGAIN) return err_say(err, -ENOTTY, "the container has no /dev/pts of its own");
    if (fd < 0) return err_set(err, fd, "cannot access the container's /dev/pts");
    struct statfs fs;
    struct stat theirs, ours;
    if (fstatfs(fd, &fs) < 0 || fstat(fd, &theirs) < 0)
        return err_set(err, -errno, "cannot access the container's /dev/pts");
    bool host = stat("/dev/pts", &ours) == 0 && ours.st_dev == theirs.st_dev;
    if ((unsigned long) fs.f_type != DEVPTS_SUPER_MAGIC || host)
        return err_say(err, -ENOTTY, "the container's /dev/pts is not a private devpts");
    return steal_fd(&fd);
}

/* --- the child's phases --- */

/* The next phase verifies that the PID was still the container's. */
static int find_userns(struct child *c, struct err *err) {
    char path[32];
    if (!c->user_namespace) return 0;
    snprintf(path, sizeof path, "/proc/%d", c->where->target_pid);
    auto_fd int proc = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int r = c->process.userns =
        proc < 0 ? -errno : userns_open_outermost(proc, &c->process.first_id);
    if (r == -ENOENT || r == -ESRCH) return err_say(err, -ESRCH, "the container has exited");
    return r < 0 ? err_set(err, r, "cannot open the container's user namespace") : 0;
}

static int enter(struct child *c, struct err *err) {
    /* Here, where no keeper waits with us: see open_namespace_root. */
    auto_fd int target_root = open_root(c->where->target_pidfd, c->where->target_pid, err);
    if (target_root < 0) return target_root;
    int what = CLONE_NEWNS | CLONE_NEWUTS | CLONE_NEWIPC | CLONE_NEWNET | CLONE_NEWCGROUP |
               CLONE_NEWPID; /* of our children */
    if (setns(c->where->target_pidfd, what) < 0)
        return err_set(err, -errno, "cannot enter the container's namespaces");
    struct stat here, there;
    if (stat("/", &here) < 0 || fstat(target_root, &there) < 0)
        return err_set(err, -errno, "cannot access the container's root");
    /* The mount namespace's root and what pid 1 calls its root must be one. */
    if (here.st_dev != there.st_dev || here.st_ino != there.st_ino)
        return err_say(err, -EPERM, "pid 1 of the container has changed its root");
    c->root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    return c->root < 0 ? err_set(err, -errno, "cannot access the container's root") : 0;
}

/* Not by the keeper: the container can hold the locks of a slave, and the keeper would wait for them. */
static int open_terminal(struct child *c, struct err *err) {
    if (!c->process.tty) return 0;
    int slave = terminal__open_slave(c->process.stdio[0], err);
    for (int i = 0; i < 3; i++) c->process.stdio[i] = slave;
    return slave < 0 ? slave : 0;
}

static bool is_null(int fd) {
    struct stat st;
    return fstat(fd, &st) == 0 && S_ISCHR(st.st_mode) && st.st_rdev == makedev(1, 3);
}

/* The container's; or, where it has removed that, one that is in no tree. */
static int open_own_null(int root, struct err *err) {
    auto_fd int fd = sys_open_in_root(root, "/dev/null", O_RDWR | O_NONBLOCK | O_NOCTTY, 0);
    if (fd >= 0 && is_null(fd) && fcntl(fd, F_SETFL, 0) == 0) return steal_fd(&fd);
    auto_fd int fs = mounts__new_fs("tmpfs", NULL, 0, err);
    if (fs < 0) return fs;
    bool made = mknodat(fs, "null", S_IFCHR | 0666, makedev(1, 3)) == 0;
    int null = made ? openat(fs, "null", O_RDWR | O_CLOEXEC) : -1;
    return null < 0 ? err_set(err, -errno, "cannot make a null device") : null;
}

/* Streams to nowhere come as the node's /dev/null, whose owner and mode root of a container could change by them. */
static int leave_null(struct child *c, struct err *err) {
    for (int i = 0; i < 3; i++) {
        if (!is_null(c->process.stdio[i])) continue;
        if (c->null < 0 && (c->null = open_own_null(c->root, err)) < 0) return c->null;
        c->process.stdio[i] = c->null;
    }
    return 0;
}

static int copy_limits(struct child *c, struct err *err) {
    for (int i = 0; i < RLIM_NLIMITS; i++)
        if (syscall(SYS_prlimit64, 0, i, &c->limits[i], NULL) < 0)
            return err_set(err, -errno, "cannot set resource limit %d for the exec process", i);
    return 0;
}

/* Of what we hold the new process needs its streams and the way to say what went wrong. A filter
 * that would not let us make it (a service's own may deny clone) is loaded by the new process. */
static int enter_pids(struct child *c, struct err *err) {
    c->n_fds = 0;
    c->where = NULL;
    c->devpts = c->root = -1;
    for (int i = 0; i < 3; i++) c->process.stdio[i] = i;
    int r = confine__lets_fork(&c->process) ? identity__filter(&c->process, err) : 0;
    if (r < 0) return r;
    if ((r = child__close_others(c, NULL, 0)) < 0)
        return err_set(err, r, "cannot close descriptors");
    r = handover_leave(c->handover);
    if (r == -ENOMEM)
        return err_say(err, -ESRCH, "the container has exited"); /* its namespace has */
    if (r < 0) return err_set(err, r, "cannot fork into the container");
    return stdio__lead_session(&c->process, err);
}

/* clang-format off */
static const struct child_phase exec_phases[] = {
    {"prepare", child__isolate},
    {"apparmor", child__apparmor},
    {"cgroup", child__join_tasks},
    {"oom", child__set_oom_score},
    {"namespaces", find_userns},
    {"namespaces", enter},
    {"user", child__look_up_user},
    {"stdio", open_terminal},
    {"stdio", leave_null},
    {"stdio", child__stdio},
    {"limits", copy_limits},
    {"user", child__become},
    {"exec", child__find_program},
    {"process", enter_pids},
    {NULL, NULL},
};
/* clang-format on */

/* --- the keeper's side --- */

static int read_target(struct child *c, pid_t pid, struct err *err) {
    char path[48];
    auto_free char *text = NULL;
    int r = rlimits_read(pid, c->limits, err);
    if (r < 0) return r;
    snprintf(path, sizeof path, "/proc/%d/oom_score_adj", pid);
    r = fd_read_file(AT_FDCWD, path, 32, &text, NULL);
    if (r < 0) return err_set(err, r, "oom_score_adj of the container");
    text[strcspn(text, "\n")] = 0;
    uint32_t score;
    bool negative = text[0] == '-';
    if (str_to_u32(text + negative, 1000, &score) < 0)
        return err_say(err, -EBADMSG, "oom_score_adj of the container");
    c->oom_score_adj = negative ? -(int) score : (int) score;
    return 0;
}

static int clone_outside(struct child *c, struct container_process *ret, struct err *err) {
    struct container_process p = {.pidfd = -1, .status_fd = -1};
    c->handover = handover_open();
    if (!c->handover) return err_set(err, -ENOMEM, "exec");
    int r = spawn__clone(c, 0, false, &p, err);
    p.handover = c->handover;
    if (r == 0 && (r = handover_keep(p.handover)) < 0) (void) err_set(err, r, "exec");
    if (r == 0)
        *ret = p;
    else
        container_exec_undo(&p);
    return r;
}

static int run_in(struct child *c, const Orlop__KeeperExec *exec, struct terminal *t,
                  struct container_process *ret, struct err *err) {
    const struct container_exec *w = c->where;
    int r = read_target(c, w->target_pid, err);
    int alive = check_alive(w->target_pidfd, err); /* what was read, or why not, may be another's */
    if (alive < 0) return alive;
    if (r < 0) return r;
    if (w->tty) {
        r = terminal__open_master(t, w->devpts_fd, exec->rows, exec->cols, err);
        if (r < 0) return r;
    }
    for (int i = 0; i < 3; i++) c->process.stdio[i] = w->tty ? t->master : w->stdio[i];
    if (*c->cgroup) {
        c->clone_cgroup = cgroup_open_v2_of(w->target_pid, w->cgroup_parent, w->cgroup);
        if (c->clone_cgroup < 0 && c->clone_cgroup != -ENOENT)
            return err_set(err, c->clone_cgroup, "cgroup %s", w->cgroup);
    }
    return clone_outside(c, ret, err);
}

static int fill(struct child *c, const Orlop__KeeperExec *e, struct err *err) {
    int r = process__init(&c->process, e->argv, e->n_argv, e->env, e->n_env, err);
    if (r < 0) return r;
    struct process *p = &c->process;
    p->cwd = e->cwd;
    p->user = e->user;
    p->extra_groups = e->extra_groups;
    p->n_extra_groups = e->n_extra_groups;
    p->group_names = e->extra_group_names;
    p->n_group_names = e->n_extra_group_names;
    p->capabilities = e->capabilities;
    p->no_new_privs = e->no_new_privs;
    p->apparmor = e->apparmor;
    p->tty = c->where->tty;
    r = process__keep(p, e->keep_fds, e->n_keep_fds, c->fds, c->n_fds, err);
    if (r < 0) return r;
    return e->fd_seccomp < 0 ? 0 : confine__read_filter(p, c->fds[e->fd_seccomp], err);
}

static int check(const Orlop__KeeperExec *e, const int *fds, size_t n_fds,
                 const struct container_exec *w, struct err *err) {
    if (e->fd_seccomp >= 0 && ((size_t) e->fd_seccomp >= n_fds || fds[e->fd_seccomp] < 0))
        return err_say(err, -EINVAL,
                       "invalid container request: no file descriptor for the seccomp program");
    if (n_fds > LIMIT_PACKET_FDS)
        return err_say(err, -E2BIG, "invalid container request: more than %d descriptors",
                       LIMIT_PACKET_FDS);
    if (e->n_extra_groups + e->n_extra_group_names > USER_GROUPS_MAX)
        return err_say(err, -E2BIG, "the container user has more than %d groups", USER_GROUPS_MAX);
    for (int i = 0; i < 3; i++)
        if (!w->tty && w->stdio[i] < 0)
            return err_say(err, -EINVAL,
                           "invalid exec request: no file descriptor for standard stream %d", i);
    return 0;
}

int container_exec(const Orlop__KeeperExec *exec, const int *fds, size_t n_fds,
                   const struct container_exec *where, struct container_process *ret,
                   int *ret_master, struct err *err) {
    int r = check(exec, fds, n_fds, where, err);
    if (r < 0) return r;
    struct terminal t = TERMINAL_NONE;
    struct child c = {
        .phases = exec_phases,
        .n_fds = n_fds,
        .join = {-1, -1, -1},
        .clone_cgroup = -ENOENT,
        .devpts = -1,
        .root = -1,
        .null = -1,
        .where = where,
        .user_namespace = exec->user_namespace,
    };
    if (n_fds) memcpy(c.fds, fds, n_fds * sizeof *fds);
    child__set_cgroup(&c, where->cgroup_parent, where->cgroup);
    if ((r = fill(&c, exec, err)) < 0) return r;
    r = run_in(&c, exec, &t, ret, err);
    if (r == 0) *ret_master = steal_fd(&t.master);
    terminal__close(&t);
    fd_close(&c.clone_cgroup);
    return r;
}
