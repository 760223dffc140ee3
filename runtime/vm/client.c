// SPDX-License-Identifier: Apache-2.0
#include "client.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "execs.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/keeper/outq.h"

enum { NOT_EXECUTABLE = 126, NOT_FOUND = 127 };

static int report_failure(int error, const char *text) {
    dprintf(2, "%s\n", text);
    return error == ENOENT ? NOT_FOUND : NOT_EXECUTABLE;
}

/* Raises the same signal, so that the parent sees a death by signal and not an exit code. */
static int mirror_exit_status(int wait_status) {
    if (!WIFSIGNALED(wait_status)) return WEXITSTATUS(wait_status);
    sigset_t none;
    sigemptyset(&none);
    (void) signal(WTERMSIG(wait_status), SIG_DFL);
    (void) kill(getpid(), WTERMSIG(wait_status));
    (void) sigprocmask(SIG_SETMASK, &none, NULL); /* delivers the signal */
    return 128 + WTERMSIG(wait_status);
}

static void pass_signal(int socket, int signals) {
    struct signalfd_siginfo s;
    struct winsize w;
    if (read(signals, &s, sizeof s) != sizeof s) return;
    struct exec_packet p = {.kind = EXEC_SIGNAL, .value = {s.ssi_signo}};
    if (s.ssi_signo == SIGWINCH && ioctl(0, TIOCGWINSZ, &w) == 0)
        p = (struct exec_packet){.kind = EXEC_RESIZE, .value = {w.ws_row, w.ws_col}};
    (void) packet_send(socket, &p, sizeof p, NULL, 0); /* fails only if the VM is exiting */
}

static int wait_for_exec_process_exit(int socket, int signals) {
    for (;;) {
        struct pollfd fds[] = {{socket, POLLIN, 0}, {signals, POLLIN, 0}};
        if (poll(fds, array_len(fds), -1) < 0) continue;
        if (fds[1].revents) pass_signal(socket, signals);
        if (!fds[0].revents) continue;
        struct exec_packet p;
        int none[LIMIT_PACKET_FDS];
        size_t n;
        int r = packet_receive(socket, &p, sizeof p, none, &n);
        if (r == -EAGAIN) continue;
        if (r != sizeof p)
            return mirror_exit_status(SIGKILL); /* the VM and its processes are gone */
        p.text[sizeof p.text - 1] = 0;
        return p.kind == EXEC_ENDED ? mirror_exit_status((int) p.value[0])
                                    : report_failure((int) p.value[0], p.text);
    }
}

/* An exec may start before orlop-vm has created its socket. */
static int connect_with_retry(const char *path) {
    enum { TRIES = 500, PAUSE_MS = 10 };
    int r = packet_connect(path);
    for (int i = 0; r == -ENOENT && i < TRIES; i++) {
        (void) poll(NULL, 0, PAUSE_MS);
        r = packet_connect(path);
    }
    return r;
}

int client_run_exec(const char *path) {
    static const int fds[] = {VM_SPEC_FD, 0, 1, 2};
    const struct exec_packet first = {.kind = EXEC_UNSET};
    struct termios t;
    sigset_t all;
    sigfillset(&all);
    (void) sigprocmask(SIG_SETMASK, &all, NULL); /* cannot fail */
    int signals = signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK);
    auto_fd int socket = connect_with_retry(path);
    if (signals < 0 || socket < 0) return report_failure(ESRCH, "the micro-VM has exited");
    if (tcgetattr(0, &t) == 0) { /* the guest's terminal does the line processing */
        cfmakeraw(&t);
        (void) tcsetattr(0, TCSANOW, &t);
    }
    int r = packet_send(socket, &first, sizeof first, fds, array_len(fds));
    if (r < 0) return report_failure(-r, "cannot send the exec request to the micro-VM");
    return wait_for_exec_process_exit(socket, signals);
}
