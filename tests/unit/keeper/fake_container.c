// SPDX-License-Identifier: Apache-2.0
/* container.h without namespaces, for the keeper's own tests: a fork that opens the FIFOs, waits
 * for the go byte and execs argv on the host. Everything that keeper and container agree on is
 * kept: the report, the go byte, the status pipe, pidfds, start ticks. */
#include <errno.h>
#include <fcntl.h>
#include <linux/sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "node.h"
#include "proto/base/fd.h"
#include "proto/platform/sys.h"
#include "runtime/container/container.h"
#include "runtime/container/handover.h"
#include "runtime/keeper/records.h"

enum { STRINGS_MAX = 64 };

int __real_ioctl(int fd, unsigned long request, void *arg);
int __wrap_ioctl(int fd, unsigned long request, void *arg);
int __wrap_ioctl(int fd, unsigned long request, void *arg) {
    int r = __real_ioctl(fd, request, arg), *n = arg;
    if (r == 0 && request == FIONREAD && *n && fcntl(fd, F_GETPIPE_SZ) == FAKE_LATE_PIPE_BYTES)
        *n = 1;
    return r;
}

[[noreturn]] static void fail(int status, int error, const char *phase) {
    struct container_report rep = {.error = error};
    snprintf(rep.phase, sizeof rep.phase, "%s", phase);
    snprintf(rep.text, sizeof rep.text, "%s: %s", phase, err_text(error));
    (void) !write(status, &rep, sizeof rep);
    _exit(127);
}

[[noreturn]] static void child(char **argv, char **envp, const int stdio[3], int status, int go,
                               const struct container_host *host, struct handover *handover) {
    char byte;
    if (handover && handover_leave(handover) < 0) _exit(127);
    if (go >= 0 && read(go, &byte, 1) != 1) {
        (void) !write(host->last_word_fd, host->last_word, host->last_word_len);
        _exit(127);
    }
    const char *script = argv[1] && argv[2] ? argv[2] : "";
    if (strcmp(script, FAKE_CONTAINER_SILENT) == 0) _exit(127);
    if (strcmp(script, FAKE_CONTAINER_SLOW) == 0 && raise(SIGSTOP) == 0)
        fail(status, EIO, "mounts");
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    signal(SIGPIPE, SIG_DFL);
    for (int i = 0; i < 3; i++)
        if (dup2(stdio[i], i) < 0) fail(status, errno, "stdio");
    int moved = fcntl(status, F_DUPFD_CLOEXEC, 3);
    if (moved != 3) {
        dup3(moved, 3, O_CLOEXEC);
        moved = 3;
    }
    sys_close_range(4, ~0U, 0);
    execve(argv[0], argv, envp);
    fail(moved, errno, "exec");
}

/* HOST: of a start, NULL for an exec, which waits for no go byte. */
static int spawn(char **argv, char **envp, const int stdio[3], const struct container_host *host,
                 struct container_process *ret, struct err *err) {
    int status[2] = {-1, -1}, go[2] = {-1, -1};
    struct handover *handover = host ? NULL : handover_open();
    if (pipe2(status, O_CLOEXEC) < 0 || (host && pipe2(go, O_CLOEXEC) < 0))
        return err_set(err, -errno, "pipe");
    fcntl(status[0], F_SETFL, O_NONBLOCK);
    pid_t pid = fork();
    if (pid == 0) {
        fd_close(&go[1]);
        child(argv, envp, stdio, status[1], go[0], host, handover);
    }
    fd_close(&status[1]);
    fd_close(&go[0]);
    if (pid < 0) return err_set(err, -errno, "fork");
    *ret = (struct container_process){.pid = pid,
                                      .pidfd = sys_pidfd_open(pid, 0),
                                      .status_fd = status[0],
                                      .go_fd = go[1],
                                      .start_ticks = process_read_stat(pid).start_ticks,
                                      .master = -1,
                                      .handover = handover};
    return handover ? handover_keep(handover) : 0;
}

/* Not on the heap: the child has none of the keeper's. */
static char **terminated(const char **v, size_t n, char *out[static STRINGS_MAX]) {
    ensure(n < STRINGS_MAX);
    if (n) memcpy(out, v, n * sizeof *out);
    out[n] = NULL;
    return out;
}

/* Of the host's devpts; it is nobody's controlling terminal. */
static int open_terminal(int stdio[3], int *ret_master, struct err *err) {
    int unlocked = 0, master = open("/dev/ptmx", O_RDWR | O_NOCTTY | O_CLOEXEC);
    if (master < 0 || ioctl(master, TIOCSPTLCK, &unlocked) < 0)
        return err_set(err, -errno, "open a terminal");
    for (int i = 0; i < 3; i++) {
        fd_close(&stdio[i]);
        stdio[i] = ioctl(master, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC);
    }
    *ret_master = master;
    return 0;
}

int container_spawn(const Orlop__SandboxSpec *spec, const int *fds, size_t n_fds,
                    const struct container_host *host, const char *stdout_path,
                    const char *stderr_path, struct container_process *ret, struct err *err) {
    (void) fds;
    (void) n_fds;
    int stdio[3] = {open("/dev/null", O_RDWR | O_CLOEXEC), open(stdout_path, O_RDWR | O_CLOEXEC),
                    open(stderr_path, O_RDWR | O_CLOEXEC)};
    char *a[STRINGS_MAX], *e[STRINGS_MAX], **argv = terminated(spec->argv, spec->n_argv, a),
                                           **envp = terminated(spec->env, spec->n_env, e);
    for (int i = 0; host->stdio && i < 3; i++)
        if (host->stdio[i] >= 0) dup3(host->stdio[i], stdio[i], O_CLOEXEC);
    int master = -1;
    int r = spec->tty ? open_terminal(stdio, &master, err) : 0;
    if (r == 0) r = spawn(argv, envp, stdio, host, ret, err);
    if (r == 0) ret->master = master;
    for (int i = 0; i < 3; i++) fd_close(&stdio[i]);
    return r;
}

int container_exec(const Orlop__KeeperExec *exec, const int *fds, size_t n_fds,
                   const struct container_exec *where, struct container_process *ret,
                   int *ret_master, struct err *err) {
    (void) fds;
    (void) n_fds;
    char *a[STRINGS_MAX], *e[STRINGS_MAX], **argv = terminated(exec->argv, exec->n_argv, a),
                                           **envp = terminated(exec->env, exec->n_env, e);
    int own[3] = {-1, -1, -1};
    *ret_master = -1;
    int r = where->tty ? open_terminal(own, ret_master, err) : 0;
    if (r == 0) r = spawn(argv, envp, where->tty ? own : where->stdio, NULL, ret, err);
    for (int i = 0; i < 3; i++) fd_close(&own[i]);
    return r;
}

int container_open_devpts(int pidfd, bool hostile, struct err *err) {
    (void) hostile;
    (void) pidfd;
    int fd = open("/dev/pts", O_PATH | O_CLOEXEC);
    return fd < 0 ? err_set(err, -errno, "open /dev/pts") : fd;
}

int container_resumed(pid_t pid, struct container_process *ret, struct err *err) {
    ret->pid = pid;
    ret->start_ticks = process_read_stat(pid).start_ticks;
    ret->pidfd = sys_pidfd_open(pid, 0);
    return ret->pidfd < 0 ? err_set(err, ret->pidfd, "find process %d", pid) : 0;
}
