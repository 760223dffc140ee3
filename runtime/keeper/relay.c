// SPDX-License-Identifier: Apache-2.0
#include "relay.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/sched.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"

enum { LANES = 3, LANE_BYTES = 32 << 10, TERMINAL_BYTES = 1 << 20 /* more than a pty buffers */ };
enum { FD_PATH_MAX = 32, UNREAD_POLL_MS = 1000 };

/* ---- the relay ---- */

struct relay_half {
    int from, to; /* -1 after the stream has ended */
    int left;     /* bytes that are still to be read; -1: until the end */
    size_t at, end;
    char *bytes;
};

static bool is_empty(const struct relay_half *l) {
    return l->at == l->end;
}

/* Closes the destination first, which for output is the keeper's side: closing the container's pipe
 * can block on its lock. */
static void close_half(struct relay_half *l) {
    fd_close(&l->to);
    fd_close(&l->from);
}

/* Returns false at the end of the input. */
static bool read_half(struct relay_half *l) {
    size_t most = l->left >= 0 && l->left < LANE_BYTES ? (size_t) l->left : LANE_BYTES;
    ssize_t n = read(l->from, l->bytes, most);
    if (n <= 0) return n < 0 && errno == EAGAIN && l->left < 0;
    if (l->left > 0) l->left -= (int) n;
    l->at = 0;
    l->end = (size_t) n;
    return true;
}

/* Returns false if the reader is gone. */
static bool write_half(struct relay_half *l) {
    ssize_t n = write(l->to, l->bytes + l->at, l->end - l->at);
    if (n > 0) l->at += (size_t) n;
    return n >= 0 || errno == EAGAIN;
}

/* Data is dropped after POLLHUP: a full terminal that nobody has open returns no write error, and
 * poll would spin. */
static void pump_half(struct relay_half *l, const struct pollfd *seen) {
    if ((is_empty(l) && !read_half(l)) || !write_half(l)) close_half(l);
    if (seen->events == POLLOUT && seen->revents & POLLHUP) l->at = l->end;
}

static struct pollfd half_pollfd(const struct relay_half *l) {
    if (is_empty(l) && l->left < 0) return (struct pollfd){.fd = l->from, .events = POLLIN};
    return (struct pollfd){.fd = l->to, .events = POLLOUT};
}

/* Limits the output to what is buffered now, because other processes may hold the pipes and write
 * forever. FIONREAD underreports for a terminal. */
static void begin_drain(struct relay_half lanes[static LANES], struct relay *r) {
    for (int i = 1; i < LANES; i++) {
        fd_close(&r->readers[i - 1]);
        if (ioctl(lanes[i].from, FIONREAD, &lanes[i].left) < 0) lanes[i].left = 0;
    }
    if (r->slave >= 0) lanes[1].left = TERMINAL_BYTES;
    close_half(&lanes[0]);
}

/* Unread input is charged to the relay's cgroup, and a surviving process may hold the pipe, so it
 * is discarded at exit. This path reaches the pipe through an O_PATH descriptor, which is neither
 * reader nor writer. "" if there is no pipe. */
static char input_path[FD_PATH_MAX];

static int count_or_discard_unread_input(bool discard) {
    static char scratch[LANE_BYTES];
    int n = 0, fd = open(input_path, O_RDONLY | O_NONBLOCK);
    if (fd < 0) return 0;
    (void) ioctl(fd, FIONREAD, &n);
    for (ssize_t got; discard && n > 0 && (got = read(fd, scratch, sizeof scratch)) > 0;)
        n -= (int) got;
    fd_close(&fd);
    return n;
}

[[noreturn]] static void discard_input_and_exit(int) {
    (void) count_or_discard_unread_input(true);
    _exit(0);
}

/* A process that has closed its output may still read. This polls, because OVER never fires if the
 * keeper has died. */
static void wait_for_input_read(int over) {
    while (over >= 0 && count_or_discard_unread_input(false) > 0)
        if (poll(&(struct pollfd){.fd = over, .events = POLLIN}, 1, UNREAD_POLL_MS) > 0) return;
}

static void close_fds_except(const int *keep, size_t n) {
    for (int from = 0, next; from < INT_MAX; from = next < INT_MAX ? next + 1 : next) {
        next = INT_MAX;
        for (size_t i = 0; i < n; i++)
            if (keep[i] >= from && keep[i] < next) next = keep[i];
        if (next > from) (void) sys_close_range((unsigned) from, (unsigned) next - 1, 0);
    }
}

/* Waits until the keeper has closed its copies of the descriptors that the container can reach. */
static void wait_for_keeper_to_close_fds(struct relay *r, int gate, int over) {
    enum { SINGLES = 6 };
    int keep[SINGLES + 3 * LANES] = {gate, over, r->slave, r->readers[0], r->readers[1], r->input};
    char none;
    for (int i = 0; i < LANES; i++) {
        if (r->near[i] < 0) r->outer[i] = -1;
        keep[SINGLES + i] = r->outer[i];
        keep[SINGLES + LANES + i] = r->near[i];
        keep[SINGLES + 2 * LANES + i] = r->far[i];
    }
    close_fds_except(keep, array_len(keep));
    while (read(gate, &none, 1) < 0 && errno == EINTR) continue;
    fd_close(&gate);
    for (int i = 0; i < LANES; i++) fd_close(&r->far[i]);
}

static void copy_window_size(const struct relay_half *input) {
    struct winsize size;
    if (ioctl(input->from, TIOCGWINSZ, &size) == 0 && (size.ws_row || size.ws_col))
        (void) ioctl(input->to, TIOCSWINSZ, &size);
}

/* Makes the outer pty the controlling terminal, and returns a signalfd for its resizes and hangup.
 * STAYS holds the container's pty open, so that output does not end when the process closes it. */
static int acquire_controlling_terminal(struct relay *r, bool stays) {
    sigset_t mask;
    sigemptyset(&mask);
    sigaddset(&mask, SIGWINCH);
    sigaddset(&mask, SIGHUP);
    (void) sigprocmask(SIG_BLOCK, &mask, NULL);
    int signals = signalfd(-1, &mask, 0);
    r->outer[0] = r->slave;
    r->outer[1] = dup(r->slave);
    r->near[1] = dup(r->near[0]);
    if (signals < 0 || r->outer[1] < 0 || r->near[1] < 0 || ioctl(r->slave, TIOCSCTTY, 0) < 0)
        _exit(1);
    if (stays) (void) ioctl(r->near[0], TIOCGPTPEER, O_RDWR | O_NOCTTY);
    return signals;
}

static void handle_terminal_signal(int signals, const struct relay_half *input) {
    struct signalfd_siginfo info;
    if (read(signals, &info, sizeof info) != sizeof info || info.ssi_signo == SIGHUP) _exit(0);
    copy_window_size(input);
}

[[noreturn]] static void run_relay(struct relay r, int gate, int over, bool sibling) {
    static char bytes[LANES][LANE_BYTES]; /* only the relay process uses these pages */
    struct relay_half lanes[LANES];
    (void) prctl(PR_SET_NAME, "orlop-relay");
    (void) setsid();
    wait_for_keeper_to_close_fds(&r, gate, over);
    (void) sigaction(RELAY_LEAVE, &(struct sigaction){.sa_handler = discard_input_and_exit}, NULL);
    int signals = r.slave < 0 ? -1 : acquire_controlling_terminal(&r, sibling);
    for (int i = 0; i < LANES; i++) {
        lanes[i] = (struct relay_half){.from = i ? r.near[i] : r.outer[i],
                                       .to = i ? r.outer[i] : r.near[i],
                                       .left = -1,
                                       .bytes = bytes[i]};
        (void) fcntl(r.near[i], F_SETFL, O_NONBLOCK);
        (void) fcntl(r.outer[i], F_SETFL, O_NONBLOCK);
    }
    if (signals >= 0) copy_window_size(&lanes[0]); /* the size may have changed already */
    int alive = sibling ? dup(lanes[1].to) : -1;   /* outlive the container's streams */
    while (alive >= 0 || lanes[0].to >= 0 || lanes[1].to >= 0 || lanes[2].to >= 0) {
        struct pollfd p[] = {half_pollfd(&lanes[0]), half_pollfd(&lanes[1]), half_pollfd(&lanes[2]),
                             (struct pollfd){.fd = over, .events = POLLIN},
                             (struct pollfd){.fd = signals, .events = POLLIN}};
        if (poll(p, array_len(p), -1) < 0) continue;
        if (p[LANES + 1].revents) handle_terminal_signal(signals, &lanes[0]);
        for (int i = 0; i < LANES; i++)
            if (p[i].revents) pump_half(&lanes[i], &p[i]);
        if (!p[LANES].revents) continue;
        fd_close(&over);
        fd_close(&alive);
        begin_drain(lanes, &r);
    }
    wait_for_input_read(over);
    discard_input_and_exit(0);
}

/* ---- the keeper's side ---- */

int relay_add_pipe(struct relay *r, int stream, struct err *err) {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0) return err_set(err, -errno, "cannot make a pipe");
    r->far[stream] = ends[stream ? 1 : 0];
    r->near[stream] = ends[stream ? 0 : 1];
    return 0;
}

int relay_add_terminal(struct relay *r, uint32_t rows, uint32_t cols, struct err *err) {
    const int flags = O_RDWR | O_NOCTTY | O_CLOEXEC, unlocked = 0;
    const struct winsize size = {.ws_row = (unsigned short) rows, .ws_col = (unsigned short) cols};
    struct termios raw;
    if ((r->master = open("/dev/ptmx", flags)) < 0 || ioctl(r->master, TIOCSPTLCK, &unlocked) < 0 ||
        (r->slave = ioctl(r->master, TIOCGPTPEER, flags)) < 0 || fchmod(r->slave, 0) < 0 ||
        ioctl(r->slave, TIOCSWINSZ, &size) < 0 || tcgetattr(r->slave, &raw) < 0)
        return err_set(err, -errno, "cannot make a terminal");
    cfmakeraw(&raw);
    return tcsetattr(r->slave, TCSANOW, &raw) < 0 ? err_set(err, -errno, "cannot make a terminal")
                                                  : 0;
}

void relay_interpose_on_pty_master(struct relay *r, int *master) {
    if (r->master < 0) return;
    r->near[0] = *master;
    *master = steal_fd(&r->master);
}

static int open_stdin_pipe_path_fd(struct relay *r) {
    *input_path = 0;
    if (r->slave >= 0 || r->near[0] < 0) return 0;
    snprintf(input_path, sizeof input_path, "/proc/self/fd/%d", r->near[0]);
    if ((r->input = open(input_path, O_PATH | O_CLOEXEC)) < 0) return -errno;
    snprintf(input_path, sizeof input_path, "/proc/self/fd/%d", r->input);
    return 0;
}

pid_t relay_start(struct relay *r, int over, bool sibling, struct err *err) {
    int gate[2], named = open_stdin_pipe_path_fd(r);
    if (named < 0) return err_set(err, named, "cannot open the container's stdin pipe");
    if (pipe2(gate, O_CLOEXEC) < 0) return err_set(err, -errno, "cannot make a pipe");
    r->gate = gate[1];
    struct clone_args args = {.flags = sibling ? CLONE_PARENT : 0,
                              .exit_signal = sibling ? 0 : SIGCHLD};
    pid_t pid = sys_clone3(&args, sizeof args);
    if (pid == 0) run_relay(*r, gate[0], over, sibling);
    fd_close(&gate[0]);
    return pid < 0 ? err_set(err, pid, "cannot start the relay of the container's standard streams")
                   : pid;
}

void relay_close(struct relay *r) {
    for (int i = 0; i < LANES; i++) {
        fd_close(&r->far[i]);
        fd_close(&r->near[i]);
    }
    fd_close(&r->master);
    fd_close(&r->slave);
    fd_close(&r->gate);
    fd_close(&r->input);
}
