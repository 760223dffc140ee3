// SPDX-License-Identifier: Apache-2.0
#include "confine.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <linux/mount.h>
#include <sched.h>
#include <seccomp.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/platform/sys.h"
#include "runtime/container/mounts.h"

static const unsigned inert = MOUNT_ATTR_NODEV | MOUNT_ATTR_NOSUID | MOUNT_ATTR_NOEXEC;

static int redirect_output_to_null(struct err *err) {
    auto_fd int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    if (null < 0 || dup2(null, STDOUT_FILENO) < 0 || dup2(null, STDERR_FILENO) < 0)
        return err_set(err, -errno, "cannot open /dev/null");
    return 0;
}

[[noreturn]] static void wait_and_exit(pid_t child, const sigset_t *awaited) {
    for (;;) {
        int status, sig = sigwaitinfo(awaited, NULL);
        if (sig == SIGTERM) (void) kill(child, SIGKILL);
        if (waitpid(child, &status, WNOHANG) != child) continue;
        _exit(WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status));
    }
}

/* In its own PID namespace, the process cannot signal others or reach their /proc/PID/root. */
static int enter_pid_namespace(struct err *err) {
    sigset_t awaited, before;
    sigemptyset(&awaited);
    sigaddset(&awaited, SIGTERM);
    sigaddset(&awaited, SIGCHLD);
    sigprocmask(SIG_BLOCK, &awaited, &before);
    pid_t pid = unshare(CLONE_NEWPID) < 0 ? -1 : fork();
    if (pid < 0) return err_set(err, -errno, "cannot make a pid namespace");
    if (pid > 0) wait_and_exit(pid, &awaited);
    sigprocmask(SIG_SETMASK, &before, NULL);
    return prctl(PR_SET_PDEATHSIG, SIGKILL) < 0
               ? err_set(err, -errno, "cannot set the parent-death signal")
               : 0;
}

static int mount_socket(int root, int socket, struct err *err) {
    if (mknodat(root, CONFINE_SOCKET, S_IFREG | 0600, 0) < 0)
        return err_set(err, -errno, "cannot create the socket's mount point");
    int r = sys_move_mount(socket, "", root, CONFINE_SOCKET, MOVE_MOUNT_F_EMPTY_PATH);
    return r < 0 ? err_set(err, r, "cannot mount the socket") : 0;
}

/* The new root has only /proc, which is needed to resolve descriptors, and the files that C
 * adds. */
static int change_root(const struct confinement *c, struct err *err) {
    static const struct mount_option tiny[] = {{"size", "4k"}, {"mode", "755"}, {NULL, NULL}},
                                     furnished[] = {{"size", "16m"}, {"mode", "755"}, {NULL, NULL}},
                                     own[] = {{"subset", "pid"}, {NULL, NULL}};
    if (unshare(CLONE_NEWNS) < 0) return err_set(err, -errno, "cannot make a mount namespace");
    int r = sys_mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL);
    if (r < 0) return err_set(err, r, "cannot make all mounts private");
    auto_fd int root = mounts__new_fs("tmpfs", c->furnish ? furnished : tiny, inert, err);
    if (root < 0) return root;
    if (c->furnish && (r = c->furnish(c->ctx, root, err)) < 0) return r;
    auto_fd int socket =
        c->socket ? sys_open_tree(AT_FDCWD, c->socket, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC) : -1;
    if (c->socket && socket < 0) return err_set(err, socket, "cannot open %s", c->socket);
    r = sys_move_mount(root, "", AT_FDCWD, "/", MOVE_MOUNT_F_EMPTY_PATH);
    if (r < 0) return err_set(err, r, "cannot mount an empty root");
    auto_fd int proc = mounts__put_new(root, "proc", "proc", own, inert | MOUNT_ATTR_RDONLY, err);
    if (proc < 0) return proc;
    if (socket >= 0 && (r = mount_socket(root, socket, err)) < 0) return r;
    if (fchdir(root) < 0 || chroot(".") < 0) return err_set(err, -errno, "cannot change the root");
    return 0;
}

static int drop_capabilities(uint64_t keep, struct err *err) {
    struct __user_cap_header_struct head = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[2] = {
        {.effective = (uint32_t) keep, .permitted = (uint32_t) keep}};
    if (syscall(SYS_capset, &head, data) < 0)
        return err_set(err, -errno, "cannot drop capabilities");
    return 0;
}

/* Allows threads but not processes. Seccomp cannot inspect clone3()'s flags, so it returns ENOSYS
 * and libc falls back to clone(). */
static int allow_threads(scmp_filter_ctx ctx) {
    int r = seccomp_rule_add(ctx, SCMP_ACT_ALLOW, SCMP_SYS(clone), 1,
                             SCMP_A0(SCMP_CMP_MASKED_EQ, CLONE_THREAD, CLONE_THREAD));
    return r ? r : seccomp_rule_add(ctx, SCMP_ACT_ERRNO(ENOSYS), SCMP_SYS(clone3), 0);
}

static int allow_socket_family(scmp_filter_ctx ctx, unsigned family) {
    return seccomp_rule_add(ctx, SCMP_ACT_ALLOW, SCMP_SYS(socket), 1,
                            SCMP_A0(SCMP_CMP_EQ, family, 0));
}

/* Network access allows only IP sockets, because other families reach host services. Unix sockets
 * are allowed only if C names one. */
static int allow_sockets(const struct confinement *c, scmp_filter_ctx ctx) {
    if (!c->network && !c->socket) return 0;
    int r = allow_threads(ctx);
    if (r == 0 && c->socket) r = allow_socket_family(ctx, AF_UNIX);
    if (r == 0 && c->network) r = allow_socket_family(ctx, AF_INET);
    return r == 0 && c->network ? allow_socket_family(ctx, AF_INET6) : r;
}

static int load_seccomp_filter(const struct confinement *c, struct err *err) {
    scmp_filter_ctx ctx = seccomp_init(SCMP_ACT_ERRNO(EPERM));
    int r = ctx ? seccomp_rule_add(ctx, SCMP_ACT_ALLOW, SCMP_SYS(capset), 0) : -ENOMEM;
    for (size_t i = 0; r == 0 && c->calls[i]; i++) {
        int nr = seccomp_syscall_resolve_name(c->calls[i]);
        if (nr >= 0) r = seccomp_rule_add(ctx, SCMP_ACT_ALLOW, nr, 0); /* varies by architecture */
    }
    if (r == 0) r = allow_sockets(c, ctx);
    if (r == 0) r = seccomp_load(ctx); /* sets no_new_privs */
    seccomp_release(ctx);
    return r < 0 ? err_set(err, r, "cannot filter system calls") : 0;
}

int confine_self(const struct confinement *c, struct err *err) {
    int r = fd_write_file(AT_FDCWD, "/proc/self/oom_score_adj", "1000");
    if (r < 0) return err_set(err, r, "oom_score_adj");
    r = redirect_output_to_null(err);
    /* A new network namespace hides the host's abstract Unix sockets. */
    if (r == 0 && c->socket && !c->network && unshare(CLONE_NEWNET) < 0)
        r = err_set(err, -errno, "cannot make a network namespace");
    if (r == 0) r = enter_pid_namespace(err);
    if (r == 0) r = change_root(c, err);
    /* Load the filter before dropping capabilities: containers can exhaust the kernel's memory
     * limit for unprivileged filters. */
    if (r == 0) r = load_seccomp_filter(c, err);
    return r == 0 ? drop_capabilities(c->capabilities, err) : r;
}
