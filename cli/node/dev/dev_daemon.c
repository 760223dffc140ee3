// SPDX-License-Identifier: Apache-2.0
#include "dev_daemon.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"

int dev_daemon_start(const struct paths *p, const char *role) {
    static char self[PROGRAM_PATH_MAX];
    struct err err = {0};
    int ready[2];
    pid_t pid;
    char byte;
    if (program_self(self, &err) < 0) return cli_fail(EXIT_FAILED, "%s", err.text);
    if (pipe2(ready, O_CLOEXEC) < 0)
        return cli_fail(EXIT_FAILED, "cannot create a pipe: %s", err_text(errno));
    auto_fd int from = ready[0], to = ready[1];
    auto_fd int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    const char *argv[] = {"orlop", "--run-dir", p->run, "--state-dir", p->state,
                          "dev",   "--as",      role,   NULL};
    const struct program_fd fds[] = {{null, STDIN_FILENO}, {to, STDOUT_FILENO}};
    int r = program_spawn(self, argv, fds, array_len(fds), true, &pid);
    if (r < 0) return cli_fail(EXIT_FAILED, "cannot start %s: %s", self, err_text(r));
    fd_close(&to);
    bool is_ready = fd_read_full(from, &byte, 1) == 1;
    (void) program_wait(pid); /* the child has daemonized, or printed an error */
    return is_ready ? 0 : EXIT_FAILED;
}

int dev_daemon_fork_and_exit_parent(void) {
    pid_t pid = fork();
    if (pid < 0) return cli_fail(EXIT_FAILED, "cannot fork: %s", err_text(errno));
    if (pid > 0) _exit(0);
    return 0;
}

int dev_daemon_lock_and_notify_ready(const struct paths *p, const char *role) {
    char name[64], path[PATHS_FULL_MAX];
    struct err err = {0};
    int lock; /* held until exit */
    snprintf(name, sizeof name, "%s.lock", role);
    if (fd_lock_file(paths_run(p, name, path), &lock, &err) < 0)
        return cli_fail(EXIT_FAILED, "%s", err.text);
    snprintf(name, sizeof name, "logs/%s.log", role);
    auto_fd int log =
        open(paths_run(p, name, path), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (log < 0 || dup2(log, STDERR_FILENO) < 0)
        return cli_fail(EXIT_FAILED, "cannot write %s: %s", path, err_text(errno));
    int r = fd_write_all(STDOUT_FILENO, "+", 1);
    return r < 0 || dup2(log, STDOUT_FILENO) < 0 ? EXIT_FAILED : 0;
}
