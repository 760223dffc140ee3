// SPDX-License-Identifier: Apache-2.0
/* OCI createContainer hooks for devices, which for example link driver libraries. They are host programs that run
 * before the workload, in its namespaces and cgroup but with the host's root. The container's root is BUNDLE/rootfs. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "child.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"

enum { WORDS_MAX = LIMIT_HOOK_WORDS, SAID_MAX = 120, STATE_MAX = 1024 };

struct hook {
    const Orlop__SandboxHook *what;
    int state[2], said[2]; /* pipes: its standard input, its standard error */
    pid_t pid;
    int pidfd;
    char text[SAID_MAX + 1]; /* the last that it wrote */
};

/* --- in the hook's process: nothing of the container's is its own, neither variables nor folder
 * --- */

static void list(const char **ret, const char *const *v, size_t n) {
    for (size_t i = 0; i < n; i++) ret[i] = v[i];
    ret[n] = NULL;
}

[[noreturn]] static void become(const struct child *c, const struct hook *h) {
    const char *argv[WORDS_MAX + 1], *env[WORDS_MAX + 1], *own[] = {h->what->path, NULL};
    sigset_t none;
    list(argv, h->what->args, h->what->n_args);
    list(env, h->what->env, h->what->n_env);
    sigemptyset(&none);
    (void) setsid();
    (void) umask(022);
    if (dup2(h->state[0], 0) == 0 && dup2(c->null, 1) == 1 && dup2(h->said[1], 2) == 2 &&
        sys_close_range(3, ~0u, 0) == 0 && sigprocmask(SIG_SETMASK, &none, NULL) == 0 &&
        chdir("/") == 0)
        (void) execve(h->what->path, str_argv(*argv ? argv : own), str_argv(env));
    const char *why = err_text(errno);
    (void) !write(2, why, strlen(why));
    _exit(127);
}

/* --- in the child --- */

/* What is there; only the end is kept. False: nothing more will come. */
static bool listen_to(struct hook *h) {
    char more[SAID_MAX];
    ssize_t n = read(h->said[0], more, sizeof more);
    if (n <= 0) return n < 0 && (errno == EAGAIN || errno == EINTR);
    size_t had = strlen(h->text), keep = SAID_MAX - (size_t) n;
    if (had > keep) memmove(h->text, h->text + had - keep, keep + 1);
    had = strlen(h->text);
    for (ssize_t i = 0; i < n; i++) h->text[had++] = more[i] && more[i] != '\n' ? more[i] : ' ';
    h->text[had] = 0;
    return true;
}

/* Whoever it left behind may hold its standard error: only its own end counts. */
static int wait_for(struct hook *h) {
    int64_t deadline = clock_mono_ms() + h->what->timeout_ms;
    struct pollfd p[] = {{.fd = h->pidfd, .events = POLLIN}, {.fd = h->said[0], .events = POLLIN}};
    while (!p[0].revents) {
        int64_t left = deadline - clock_mono_ms();
        if (left <= 0) return -ETIMEDOUT;
        if (poll(p, 2, (int) left) < 0 && errno != EINTR) return -errno;
        if (p[1].revents && !listen_to(h)) p[1].fd = -1;
    }
    while (p[1].fd >= 0 && poll(&p[1], 1, 0) > 0 && listen_to(h)) {
    }
    for (size_t n = strlen(h->text); n && h->text[n - 1] == ' '; n--) h->text[n - 1] = 0;
    return 0;
}

static int outcome(struct hook *h, struct err *err) {
    int r = wait_for(h), status = 0;
    if (r < 0) {
        (void) kill(-h->pid, SIGKILL);
        (void) kill(h->pid, SIGKILL);
    }
    while (waitpid(h->pid, &status, 0) < 0 && errno == EINTR) {
    }
    while (waitpid(-1, NULL, WNOHANG) > 0) { /* in a pid namespace of its own, orphans are ours */
    }
    if (r == -ETIMEDOUT) return err_say(err, r, "timed out after %u ms", h->what->timeout_ms);
    if (r < 0) return err_set(err, r, "cannot wait for the hook process");
    if (WIFSIGNALED(status))
        return err_say(err, -ECHILD, "killed by signal %d: %s", WTERMSIG(status), h->text);
    if (WEXITSTATUS(status) == 0) return 0;
    return err_say(err, -ECHILD, "exit code %d: %s", WEXITSTATUS(status), h->text);
}

/* OCI runtime-spec, runtime.md: "State". The pid is that of the container's first process, as it
 * sees itself. */
static int tell_state(const struct child *c, const struct hook *h, struct err *err) {
    char text[STATE_MAX];
    int n = snprintf(text, sizeof text,
                     "{\"ociVersion\":\"1.0.2\",\"id\":\"%s\",\"status\":\"creating\",\"pid\":%d,"
                     "\"bundle\":\"%s\"}",
                     c->spec->cgroup, getpid(), c->spec->bundle);
    if (n < 0 || (size_t) n >= sizeof text)
        return err_set(err, -ENAMETOOLONG, "cannot send the OCI state");
    int r = fd_write_all(h->state[1], text, (size_t) n); /* less than a pipe takes */
    return r < 0 ? err_set(err, r, "cannot send the OCI state") : 0;
}

static int start(const struct child *c, struct hook *h, struct err *err) {
    if (pipe2(h->state, O_CLOEXEC) < 0 || pipe2(h->said, O_CLOEXEC) < 0 ||
        fcntl(h->said[0], F_SETFL, O_NONBLOCK) < 0)
        return err_set(err, -errno, "cannot make pipes");
    int r = tell_state(c, h, err);
    if (r < 0) return r;
    h->pid = _Fork();
    if (h->pid == 0) become(c, h);
    if (h->pid < 0) return err_set(err, -errno, "cannot fork");
    fd_close(&h->state[1]);
    fd_close(&h->said[1]);
    h->pidfd = sys_pidfd_open(h->pid, 0);
    return h->pidfd < 0 ? err_set(err, h->pidfd, "cannot watch the hook process") : 0;
}

static int run(const struct child *c, const Orlop__SandboxHook *what, struct err *err) {
    struct hook h = {.what = what, .state = {-1, -1}, .said = {-1, -1}, .pidfd = -1};
    int r = start(c, &h, err);
    if (r == 0) r = outcome(&h, err);
    for (int i = 0; i < 2; i++) {
        fd_close(&h.state[i]);
        fd_close(&h.said[i]);
    }
    fd_close(&h.pidfd);
    const char *verb = what->n_args > 1 ? what->args[1] : "";
    return r < 0 ? err_wrap(err, r, "%s%s%.40s", what->path, *verb ? " " : "", verb) : 0;
}

int hooks__run(struct child *c, struct err *err) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < c->spec->n_hooks; i++) r = run(c, c->spec->hooks[i], err);
    return r;
}
