// SPDX-License-Identifier: Apache-2.0
/* The lease watchdog kills leased containers on expiry, even if every Orlop process is stopped or dead.
 * It arms a kernel timer, renewed each second, that sends it SIGKILL. Its child dies with it, and is the init of a
 * PID namespace that encloses those containers. The keeper and anchor themselves kill containers that share another
 * PID namespace. A watchdog abandoned by its keeper exits once the namespace is empty.
 * It is a fork of the keeper without the heap, so it may make only plain system calls. */
#include <errno.h>
#include <linux/sched.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "keeper.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/platform/sys.h"

enum { RENEW_MS = 1000, START_MS = 2000 };

/* ---- the watchdog process ---- */

_Noreturn static void run_namespace_init(int fuse) {
    char byte = 0;
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || write(fuse, &byte, 1) != 1) _exit(1);
    while (read(fuse, &byte, 1) == 1) /* a byte asks init to exit if the namespace is empty */
        if (kill(-1, 0) < 0 && errno == ESRCH) break;
    _exit(0);
}

static void arm_timer(int timer, const struct lease *l) {
    int64_t until = atomic_load(&l->until_ms);
    struct itimerspec at = {0}; /* LEASE_NONE disarms the timer */
    if (until != LEASE_NONE) {
        at.it_value.tv_sec = until / 1000;
        at.it_value.tv_nsec = until % 1000 * 1000000 + 1; /* 0 would disarm it */
    }
    if (syscall(SYS_timer_settime, timer, TIMER_ABSTIME, &at, NULL) < 0) _exit(1);
}

/* Inherited descriptors would keep the keeper's pipes open. */
static void close_others(int a, int b) {
    int low = a < b ? a : b, high = a < b ? b : a;
    if (low > 0) (void) sys_close_range(0, (unsigned) low - 1, 0);
    if (high > low + 1) (void) sys_close_range((unsigned) low + 1, (unsigned) high - 1, 0);
    (void) sys_close_range((unsigned) high + 1, ~0U, 0);
}

static pid_t clone_namespace_init(int pair[2]) {
    struct clone_args args = {.flags = CLONE_NEWPID, .exit_signal = SIGCHLD};
    pid_t pid = sys_clone3(&args, sizeof args);
    if (pid != 0) return pid;
    close_others(pair[1], pair[1]);
    run_namespace_init(pair[1]);
}

_Noreturn static void run_watchdog(const struct lease *l, int keeper) {
    struct sigevent kill_us = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL};
    int timer, pair[2];
    char byte = 0;
    (void) prctl(PR_SET_NAME, "orlop-fuse");
    (void) setsid();
    if (syscall(SYS_timer_create, CLOCK_BOOTTIME, &kill_us, &timer) < 0) _exit(1);
    arm_timer(timer, l);
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0) _exit(1);
    pid_t first = clone_namespace_init(pair);
    if (first < 0 || read(pair[0], &byte, 1) != 1) _exit(1);
    (void) !write(keeper, &first, sizeof first);
    close_others(pair[0], keeper);
    struct pollfd fds[] = {{.fd = pair[0], .events = POLLIN}, {.fd = keeper, .events = POLLIN}};
    for (bool left = false;;) {
        (void) poll(fds, left ? 1 : 2, RENEW_MS);
        arm_timer(timer, l);
        if (fds[0].revents) _exit(0); /* the namespace's init has exited */
        left = left || fds[1].revents;
        if (left) (void) !write(pair[0], &byte, 1);
    }
}

/* ---- the keeper's side ---- */

static void release_watchdog(struct keeper *k) {
    fd_close(&k->fuse.conn);
    fd_close(&k->fuse.first);
}

static int start_watchdog(struct keeper *k, struct err *err) {
    int pair[2];
    pid_t first;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
        return err_set(err, -errno, "cannot create the lease watchdog's socket");
    k->fuse.conn = pair[0];
    const struct lease *l = k->lease; /* K is not mapped in the child */
    keeper__hide_memory(k, true);
    /* CLONE_PARENT: a keeper that is re-executed or restarted need not reap the watchdog. */
    struct clone_args args = {.flags = CLONE_PARENT};
    lease_set_inherit(k->lease, true);
    pid_t pid = sys_clone3(&args, sizeof args);
    if (pid == 0) run_watchdog(l, pair[1]);
    lease_set_inherit(k->lease, false);
    fd_close(&pair[1]);
    int r = pid < 0 ? pid : 0;
    struct pollfd answer = {.fd = k->fuse.conn, .events = POLLIN};
    if (r == 0 && (poll(&answer, 1, START_MS) != 1 ||
                   read(k->fuse.conn, &first, sizeof first) != sizeof first))
        r = -ECHILD;
    if (r == 0) r = k->fuse.first = sys_pidfd_open(first, 0);
    if (r >= 0) return 0;
    release_watchdog(k);
    return err_set(err, r, "cannot start the lease watchdog");
}

static bool watchdog_is_alive(const struct keeper *k) {
    struct pollfd p = {.fd = k->fuse.first, .events = POLLIN};
    return k->fuse.first > 0 && poll(&p, 1, 0) == 0;
}

int keeper__lease_watchdog(struct keeper *k, struct err *err) {
    char path[PATHS_FULL_MAX];
    int r = k->lease ? 0 : lease_open(paths_run(&k->paths, "lease", path), &k->lease, err);
    if (r < 0) return r;
    k->leased = true;
    if (lease_left_ms(k->lease) == 0)
        return err_say(err, -EBUSY, "the node's lease has expired: the replica may run elsewhere");
    if (watchdog_is_alive(k)) return 0;
    release_watchdog(k);
    return start_watchdog(k, err);
}

static bool is_leased(const struct attempt *a) {
    return a->state != ATTEMPT_ENDED && a->start.flags & RECORD_START_LEASE;
}

/* Counts the running containers that depend on the lease, and kills them if KILL is set. */
static size_t each_leased(struct keeper *k, bool kill) {
    size_t n = 0;
    struct attempt_cursor cursor = {0};
    for (struct attempt *a; (a = keeper__attempt_next(k, &cursor));) {
        if (!is_leased(a)) continue;
        n++;
        if (kill) keeper__kill(a);
    }
    return n;
}

void keeper__lease_recover(struct keeper *k) {
    struct err err = {0};
    char path[PATHS_FULL_MAX];
    k->leased = each_leased(k, false) > 0;
    if (k->leased && lease_open(paths_run(&k->paths, "lease", path), &k->lease, &err) < 0)
        log_error("lease.open", "err=\"%s\" next=\"rely on the lease watchdog\"", err.text);
}

int64_t keeper__lease_deadline_ms(const struct keeper *k) {
    int64_t left = k->leased && k->lease ? lease_left_ms(k->lease) : INT64_MAX;
    if (left == INT64_MAX) return left;
    return k->now_ms + (left > 0 ? left : RENEW_MS); /* expired: poll until all have exited */
}

void keeper__lease_turn(struct keeper *k) {
    if (!k->leased || !k->lease) return;
    bool expired = lease_left_ms(k->lease) == 0;
    if (!expired && k->now_ms < k->leased_look_ms) return;
    k->leased_look_ms = k->now_ms + RENEW_MS;
    size_t n = each_leased(k, expired);
    if (expired && n) log_warn("lease.over", "sandboxes=%zu next=\"killed\"", n);
    if (n) return;
    k->leased = false;
    release_watchdog(k);
}
