// SPDX-License-Identifier: Apache-2.0
#include "program.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/str.h"

int program_find(const char *name, const char *built, char ret[static PROGRAM_PATH_MAX],
                 struct err *err) {
    const char *const places[] = {".", "../libexec/orlop", built};
    char self[PROGRAM_PATH_MAX];
    int r = program_self(self, err);
    if (r < 0) return r;
    int dir = (int) (strrchr(self, '/') - self);
    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        int n = snprintf(ret, PROGRAM_PATH_MAX, "%.*s/%s/%s", dir, self, places[i], name);
        if (n < PROGRAM_PATH_MAX && access(ret, X_OK) == 0) return 0;
    }
    return err_say(err, -ENOENT,
                   "cannot find %s beside %s nor in ../libexec/orlop: is it installed?", name,
                   self);
}

static int set_attributes(posix_spawnattr_t *attr, bool session) {
    sigset_t none, all;
    short flags =
        POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | (session ? POSIX_SPAWN_SETSID : 0);
    sigemptyset(&none);
    sigfillset(&all);
    int r = posix_spawnattr_setflags(attr, flags);
    if (!r) r = posix_spawnattr_setsigmask(attr, &none);
    return r ? r : posix_spawnattr_setsigdefault(attr, &all);
}

int program_spawn(const char *path, const char *const argv[], const struct program_fd *fds,
                  size_t n, bool session, pid_t *ret) {
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attr;
    int r = posix_spawn_file_actions_init(&files);
    if (r) return -r;
    r = posix_spawnattr_init(&attr);
    if (r) {
        posix_spawn_file_actions_destroy(&files);
        return -r;
    }
    for (size_t i = 0; !r && i < n; i++)
        r = posix_spawn_file_actions_adddup2(&files, fds[i].from, fds[i].to);
    if (!r) r = set_attributes(&attr, session);
    if (!r) r = posix_spawn(ret, path, &files, &attr, str_argv(argv), environ);
    posix_spawnattr_destroy(&attr);
    posix_spawn_file_actions_destroy(&files);
    return -r;
}

int program_wait(pid_t pid) {
    int status = 0;
    while (waitpid(pid, &status, 0) < 0)
        if (errno != EINTR) return -errno;
    return status;
}

/* Until it has closed its end. What does not fit is read and thrown away. */
static int read_output(int fd, int64_t deadline_mono_ms, char *output, size_t size) {
    for (size_t n = 0;;) {
        char rest[512];
        bool full = n + 1 >= size;
        int64_t left = deadline_mono_ms - clock_mono_ms();
        struct pollfd p = {.fd = fd, .events = POLLIN};
        int r = left > 0 ? poll(&p, 1, (int) left) : 0;
        if (r == 0) return -ETIMEDOUT;
        ssize_t got =
            r < 0 ? -1 : read(fd, full ? rest : output + n, full ? sizeof rest : size - n - 1);
        if (got < 0 && errno == EINTR) continue;
        if (got <= 0) return got < 0 ? -errno : 0;
        if (full) continue;
        n += (size_t) got;
        output[n] = 0;
    }
}

/* ERRORS: OUTPUT has what comes on stderr, too; else that is ours. */
static int run(const char *path, const char *const argv[], const char *input, int timeout_ms,
               bool errors, char *output, size_t size) {
    int in[2], out[2];
    pid_t pid;
    *output = 0;
    if (pipe2(in, O_CLOEXEC) < 0) return -errno;
    auto_fd int in_read = in[0], in_write = in[1];
    if (pipe2(out, O_CLOEXEC) < 0) return -errno;
    auto_fd int out_read = out[0], out_write = out[1];
    int r = fd_write_all(in_write, input, strlen(input)); /* the pipe holds all of it */
    if (r < 0) return r;
    fd_close(&in_write);
    const struct program_fd fds[] = {
        {in_read, STDIN_FILENO}, {out_write, STDOUT_FILENO}, {out_write, STDERR_FILENO}};
    r = program_spawn(path, argv, fds, errors ? 3 : 2, false, &pid);
    if (r < 0) return r;
    fd_close(&out_write);
    r = read_output(out_read, clock_mono_ms() + timeout_ms, output, size);
    if (r < 0) kill(pid, SIGKILL);
    int status = program_wait(pid);
    if (r < 0) return r;
    if (status < 0) return status;
    return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

int program_run(const char *path, const char *const argv[], const char *input, int timeout_ms,
                char *output, size_t size) {
    return run(path, argv, input, timeout_ms, true, output, size);
}

int program_capture(const char *path, const char *const argv[], const char *input, int timeout_ms,
                    char *output, size_t size) {
    return run(path, argv, input, timeout_ms, false, output, size);
}

int program_in_path(const char *name, char ret[static PROGRAM_PATH_MAX]) {
    const char *dir = getenv("PATH");
    if (!dir) dir = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
    for (size_t n; *dir; dir += n + (dir[n] == ':')) {
        n = strcspn(dir, ":");
        int len = snprintf(ret, PROGRAM_PATH_MAX, "%.*s/%s", (int) n, dir, name);
        /* An empty or relative entry means the current directory: whoever owns that could choose the program. */
        if (*dir == '/' && len < PROGRAM_PATH_MAX && access(ret, X_OK) == 0) return 0;
    }
    return -ENOENT;
}
