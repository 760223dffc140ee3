// SPDX-License-Identifier: Apache-2.0
#include "relay.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/sched.h>
#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "runtime/base/fd.h"
#include "runtime/base/mem.h"
#include "runtime/base/sys.h"

enum { LANES = 3, LANE_BYTES = 32 << 10 };

/* ---- the relay ---- */

struct lane {
    int from, to; /* -1: it has ended */
    int left;     /* bytes that are still to be read; -1: until the end */
    size_t at, end;
    char *bytes;
};

static bool is_empty(const struct lane *l) {
    return l->at == l->end;
}

/* Of an output, the keeper's side first: to close a pipe takes its lock, too. */
static void end_lane(struct lane *l) {
    fd_close(&l->to);
    fd_close(&l->from);
}

/* False: nothing more will come. */
static bool fill(struct lane *l) {
    size_t most = l->left >= 0 && l->left < LANE_BYTES ? (size_t) l->left : LANE_BYTES;
    ssize_t n = read(l->from, l->bytes, most);
    if (n <= 0) return n < 0 && errno == EAGAIN && l->left < 0;
    if (l->left > 0) l->left -= (int) n;
    l->at = 0;
    l->end = (size_t) n;
    return true;
}

/* False: nobody reads any more. */
static bool pour(struct lane *l) {
    ssize_t n = write(l->to, l->bytes + l->at, l->end - l->at);
    if (n > 0) l->at += (size_t) n;
    return n >= 0 || errno == EAGAIN;
}

static void step(struct lane *l) {
    if ((is_empty(l) && !fill(l)) || !pour(l)) end_lane(l);
}

static struct pollfd awaited(const struct lane *l) {
    if (is_empty(l) && l->left < 0) return (struct pollfd){.fd = l->from, .events = POLLIN};
    return (struct pollfd){.fd = l->to, .events = POLLOUT};
}

/* Others may have been given the pipes, and write for ever. */
static void wind_up(struct lane lanes[static LANES], int readers[static 2]) {
    for (int i = 1; i < LANES; i++) {
        fd_close(&readers[i - 1]);
        if (ioctl(lanes[i].from, FIONREAD, &lanes[i].left) < 0) lanes[i].left = 0;
    }
    end_lane(&lanes[0]);
}

static void close_others(const int *keep, size_t n) {
    for (int from = 0, next; from < INT_MAX; from = next < INT_MAX ? next + 1 : next) {
        next = INT_MAX;
        for (size_t i = 0; i < n; i++)
            if (keep[i] >= from && keep[i] < next) next = keep[i];
        if (next > from) (void) sys_close_range((unsigned) from, (unsigned) next - 1, 0);
    }
}

_Noreturn static void run(struct relay r, int over) {
    static char bytes[LANES][LANE_BYTES]; /* the keeper never touches it */
    struct lane lanes[LANES];
    int keep[3 + 2 * LANES] = {over, r.readers[0], r.readers[1]};
    for (int i = 0; i < LANES; i++) {
        int outer = keep[3 + i] = r.near[i] < 0 ? -1 : r.outer[i];
        keep[3 + LANES + i] = r.near[i];
        lanes[i] = (struct lane){.from = i ? r.near[i] : outer,
                                 .to = i ? outer : r.near[i],
                                 .left = -1,
                                 .bytes = bytes[i]};
        (void) fcntl(outer, F_SETFL, O_NONBLOCK);
    }
    close_others(keep, array_len(keep));
    (void) prctl(PR_SET_NAME, "orlop-relay");
    (void) setsid();
    while (lanes[0].to >= 0 || lanes[1].to >= 0 || lanes[2].to >= 0) {
        struct pollfd p[] = {awaited(&lanes[0]), awaited(&lanes[1]), awaited(&lanes[2]),
                             (struct pollfd){.fd = over, .events = POLLIN}};
        if (poll(p, array_len(p), -1) < 0) continue;
        for (int i = 0; i < LANES; i++)
            if (p[i].revents) step(&lanes[i]);
        if (!p[LANES].revents) continue;
        fd_close(&over);
        wind_up(lanes, r.readers);
    }
    _exit(0);
}

/* ---- the keeper's side ---- */

int relay_add(struct relay *r, int stream, struct err *err) {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0) return err_set(err, -errno, "make a pipe");
    r->far[stream] = ends[stream ? 1 : 0];
    r->near[stream] = ends[stream ? 0 : 1];
    (void) fcntl(r->near[stream], F_SETFL, O_NONBLOCK); /* cannot fail */
    return 0;
}

pid_t relay_start(const struct relay *r, int over, bool sibling, struct err *err) {
    struct clone_args args = {.flags = sibling ? CLONE_PARENT : 0,
                              .exit_signal = sibling ? 0 : SIGCHLD};
    pid_t pid = sys_clone3(&args, sizeof args);
    if (pid == 0) run(*r, over);
    return pid < 0 ? err_set(err, pid, "start the relay of its streams") : pid;
}

void relay_close(struct relay *r) {
    for (int i = 0; i < LANES; i++) {
        fd_close(&r->far[i]);
        fd_close(&r->near[i]);
    }
}
