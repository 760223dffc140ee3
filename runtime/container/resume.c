// SPDX-License-Identifier: Apache-2.0
/* Restores a container from a checkpoint. The child sets it up as usual, but stays root in the host's root and PID
 * namespace and runs orlop-criu. The restored init becomes its child, so that pid cannot be reused before the keeper
 * records it. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "child.h"
#include "criu.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"

enum { RESUME_TIMEOUT_S = 25 }; /* below the agent's start timeout */

/* CRIU 3.17 does not restore these restrictions, so the restored processes must inherit them. */
static int set_inherited_restrictions(struct child *c, struct err *err) {
    if (c->spec->no_new_privs && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
        return err_set(err, -errno, "cannot set no_new_privs");
    int r = rootfs__lock(c, err);
    return r < 0 ? r : confine__keyring(err);
}

/* clang-format off */
const struct child_phase resume__phases[] = {
    {"prepare", child__isolate},
    {"log", stdio__open_fifos},
    {"cgroup", child__join_tasks},
    {"network", child__make_namespaces},
    {"sysctls", child__set_sysctls},
    {"mounts", rootfs__private},
    {"root", rootfs__attach},
    {"sys", rootfs__sys},
    {"cgroup", rootfs__cgroup},
    {"dev", rootfs__dev},
    {"mounts", mounts__apply},
    {"oom", child__set_oom_score},
    {"hostname", child__set_hostname},
    {"user", child__look_up_user},
    {"stdio", child__stdio},
    {"user", set_inherited_restrictions},
    {NULL, NULL},
};
/* clang-format on */

[[noreturn]] static void exec_criu_helper(const struct child *c, int answer) {
    const Orlop__SandboxMemory *m = c->spec->memory;
    const char *argv[] = {m->helper, "resume", m->criu, NULL}, *env[] = {m->path, NULL};
    int fds[] = {answer, c->fds[m->fd_folder], c->root};
    sigset_t none;
    bool ok = prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) == 0;
    for (size_t i = 0; ok && i < array_len(fds); i++)
        ok = (fds[i] = fcntl(fds[i], F_DUPFD_CLOEXEC, CRIU_FDS_END)) >= 0;
    for (size_t i = 0; ok && i < array_len(fds); i++)
        ok = dup2(fds[i], CRIU_RESPONSE + (int) i) >= 0;
    sigemptyset(&none);
    if (ok && sys_close_range(CRIU_FREEZER, ~0u, 0) == 0 &&
        sigprocmask(SIG_SETMASK, &none, NULL) == 0)
        (void) execve(*argv, str_argv(argv), str_argv(env));
    _exit(127);
}

static int read_helper_response(const struct child *c, int from, pid_t *ret, struct err *err) {
    struct pollfd p[] = {{.fd = from, .events = POLLIN}, {.fd = c->process.status_fd}};
    struct criu_response a;
    int n = poll(p, array_len(p), RESUME_TIMEOUT_S * 1000); /* all signals are blocked */
    if (n < 0) return err_set(err, -errno, "cannot wait for criu");
    if (n == 0)
        return err_say(err, -ETIMEDOUT, "criu restore timed out after %d s", RESUME_TIMEOUT_S);
    if (p[1].revents) return err_say(err, -EPIPE, "the container monitor has disconnected");
    if (read(from, &a, sizeof a) != sizeof a)
        return err_say(err, -EIO, "orlop-criu exited without a response");
    *ret = a.pid;
    return a.err.code ? err_say(err, -EIO, "%.*s", ERR_TEXT_MAX - 1, a.err.text) : 0;
}

/* Processes left by a failed restore are killed when the cgroup is removed. */
int resume__restore_with_criu(struct child *c, pid_t *ret, struct err *err) {
    int ends[2];
    if (prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) < 0 || pipe2(ends, O_CLOEXEC) < 0)
        return err_set(err, -errno, "cannot start orlop-criu");
    auto_fd int from = ends[0], to = ends[1];
    pid_t helper = _Fork();
    if (helper == 0) exec_criu_helper(c, to);
    if (helper < 0) return err_set(err, -errno, "cannot start orlop-criu");
    fd_close(&to);
    int r = read_helper_response(c, from, ret, err);
    if (r < 0) (void) kill(helper, SIGKILL);
    (void) waitpid(helper, NULL, 0);
    return r;
}

void resume__kill_on_keeper_hangup(const struct child *c, pid_t first) {
    struct pollfd keeper = {.fd = c->process.status_fd};
    while (poll(&keeper, 1, -1) < 1) {
    }
    (void) kill(first, SIGKILL);
}
