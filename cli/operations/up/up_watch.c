// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/platform/os.h"
#include "up.h"

enum { RESIGNAL_MS = 50 };

bool up_watch_continues_after_error(int code) {
    return code == EXIT_DEPLOYMENT || code == EXIT_FAILED;
}

static int await_start_then_watch_files(struct cli *cli, const struct args *args, int go) {
    char byte;
    ssize_t n;
    do n = read(go, &byte, 1);
    while (n < 0 && errno == EINTR);
    return n == 1 ? up_watch(cli, args, UP_WATCH_RUNS) : EXIT_OK;
}

int up_watch_fork_watcher(struct cli *cli, const struct args *args, struct up_watcher *ret) {
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
        return cli_fail(EXIT_FAILED, "socketpair: %s", err_text(errno));
    fflush(NULL);
    pid_t pid = fork();
    if (pid == 0) {
        os_terminate_with_parent();
        fd_close(&ends[1]);
        int r = await_start_then_watch_files(cli, args, ends[0]);
        fflush(stdout);
        _exit(r);
    }
    fd_close(&ends[0]);
    if (pid < 0) {
        int e = errno;
        fd_close(&ends[1]);
        return cli_fail(EXIT_FAILED, "fork: %s", err_text(e));
    }
    *ret = (struct up_watcher){.pid = pid, .go = ends[1]};
    return 0;
}

void up_watch_signal_start(struct up_watcher *w) {
    /* The watcher may have exited after printing an error. */
    if (w->pid) (void) !send(w->go, "", 1, MSG_NOSIGNAL);
}

void up_watch_stop_watcher(struct up_watcher *w) {
    if (!w->pid) return;
    fd_close(&w->go);
    do { /* during sync+exec, the watcher passes a signal on to the command */
        (void) kill(w->pid, SIGTERM);
        (void) poll(NULL, 0, RESIGNAL_MS);
    } while (waitpid(w->pid, NULL, WNOHANG) == 0);
    w->pid = 0;
}
