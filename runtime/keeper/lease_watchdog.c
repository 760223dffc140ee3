// SPDX-License-Identifier: Apache-2.0
/* The lease watchdog kills leased containers on expiry, even if every Orlop process is stopped or dead.
 * It arms a kernel timer, renewed each second, that sends it SIGKILL. Its child dies with it, and is the init of a
 * PID namespace that encloses those containers. The keeper and anchor themselves kill containers that share another
 * PID namespace. A watchdog abandoned by its keeper exits once the namespace is empty.
 * Containers with the same lease extension share one watchdog.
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
#include "proto/base/mem.h"
#include "proto/platform/sys.h"

enum { RENEW_MS = 1000, START_MS = 2000 };

struct lease_watchdog {
    struct list link;
    uint32_t extra_ms;
    int conn;  /* socket that keeps the watchdog alive */
    int first; /* pidfd of the init of the PID namespace that dies with it */
    bool used; /* a leased container still needs this watchdog */
};

/* ---- the watchdog process ---- */

[[noreturn]] static void run_namespace_init(int fuse) {
    char byte = 0;
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || write(fuse, &byte, 1) != 1) _exit(1);
    while (read(fuse, &byte, 1) == 1) /* a byte asks init to exit if the namespace is empty */
        if (kill(-1, 0) < 0 && errno == ESRCH) break;
    _exit(0);
}

static void arm_self_kill_timer(int timer, const struct lease *l, uint32_t extra_ms) {
    int64_t until = lease_until_extended_ms(l, extra_ms);
    struct itimerspec at = {0}; /* LEASE_NONE disarms the timer */
    if (until != LEASE_NONE) {
        at.it_value.tv_sec = until / 1000;
        at.it_value.tv_nsec = until % 1000 * 1000000 + 1; /* 0 would disarm it */
    }
    if (syscall(SYS_timer_settime, timer, TIMER_ABSTIME, &at, NULL) < 0) _exit(1);
}

/* Inherited descriptors would keep the keeper's pipes open. */
static void close_fds_except(int a, int b) {
    int low = a < b ? a : b, high = a < b ? b : a;
    if (low > 0) (void) sys_close_range(0, (unsigned) low - 1, 0);
    if (high > low + 1) (void) sys_close_range((unsigned) low + 1, (unsigned) high - 1, 0);
    (void) sys_close_range((unsigned) high + 1, ~0U, 0);
}

static pid_t clone_namespace_init(int pair[2]) {
    struct clone_args args = {.flags = CLONE_NEWPID, .exit_signal = SIGCHLD};
    pid_t pid = sys_clone3(&args, sizeof args);
    if (pid != 0) return pid;
    close_fds_except(pair[1], pair[1]);
    run_namespace_init(pair[1]);
}

[[noreturn]] static void run_watchdog(const struct lease *l, uint32_t extra_ms, int keeper) {
    struct sigevent kill_us = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL};
    int timer, pair[2];
    char byte = 0;
    (void) prctl(PR_SET_NAME, "orlop-fuse");
    (void) setsid();
    if (syscall(SYS_timer_create, CLOCK_BOOTTIME, &kill_us, &timer) < 0) _exit(1);
    arm_self_kill_timer(timer, l, extra_ms);
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0) _exit(1);
    pid_t first = clone_namespace_init(pair);
    if (first < 0 || read(pair[0], &byte, 1) != 1) _exit(1);
    (void) !write(keeper, &first, sizeof first);
    close_fds_except(pair[0], keeper);
    struct pollfd fds[] = {{.fd = pair[0], .events = POLLIN}, {.fd = keeper, .events = POLLIN}};
    for (bool left = false;;) {
        (void) poll(fds, left ? 1 : 2, RENEW_MS);
        arm_self_kill_timer(timer, l, extra_ms);
        if (fds[0].revents) _exit(0); /* the namespace's init has exited */
        left = left || fds[1].revents;
        if (left) (void) !write(pair[0], &byte, 1);
    }
}

/* ---- the keeper's side ---- */

static void release_watchdog(struct lease_watchdog *w) {
    list_del(&w->link);
    fd_close(&w->conn);
    fd_close(&w->first);
    mem_free(w);
}

static int start_watchdog(struct keeper *k, struct lease_watchdog *w, struct err *err) {
    int pair[2];
    pid_t first;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
        return err_set(err, -errno, "cannot create the lease watchdog's socket");
    w->conn = pair[0];
    const struct lease *l = k->lease; /* K and W are not mapped in the child */
    const uint32_t extra_ms = w->extra_ms;
    keeper__hide_memory(k, true);
    /* CLONE_PARENT: a keeper that is re-executed or restarted need not reap the watchdog. */
    struct clone_args args = {.flags = CLONE_PARENT};
    lease_set_mapped_after_fork(k->lease, true);
    pid_t pid = sys_clone3(&args, sizeof args);
    if (pid == 0) run_watchdog(l, extra_ms, pair[1]);
    lease_set_mapped_after_fork(k->lease, false);
    fd_close(&pair[1]);
    int r = pid < 0 ? pid : 0;
    struct pollfd answer = {.fd = w->conn, .events = POLLIN};
    if (r == 0 &&
        (poll(&answer, 1, START_MS) != 1 || read(w->conn, &first, sizeof first) != sizeof first))
        r = -ECHILD;
    if (r == 0) r = sys_pidfd_open(first, 0);
    if (r < 0) return err_set(err, r, "cannot start the lease watchdog");
    w->first = r;
    return 0;
}

static bool watchdog_is_alive(const struct lease_watchdog *w) {
    struct pollfd p = {.fd = w->first, .events = POLLIN};
    return poll(&p, 1, 0) == 0;
}

static struct lease_watchdog *find_watchdog(const struct keeper *k, uint32_t extra_ms) {
    list_each_entry (struct lease_watchdog, w, &k->lease_watchdogs, link)
        if (w->extra_ms == extra_ms) return w;
    return NULL;
}

int keeper__ensure_lease_watchdog(struct keeper *k, uint32_t extra_ms, int *ret_init,
                                  struct err *err) {
    char path[PATHS_FULL_MAX];
    int r = k->lease ? 0 : lease_open(paths_run(&k->paths, "lease", path), &k->lease, err);
    if (r < 0) return r;
    k->leased = true;
    if (lease_left_extended_ms(k->lease, extra_ms) == 0)
        return err_say(err, -EBUSY, "the node's lease has expired: the replica may run elsewhere");
    struct lease_watchdog *w = find_watchdog(k, extra_ms);
    if (w && !watchdog_is_alive(w)) release_watchdog(steal_ptr(&w));
    if (!w) {
        w = mem_alloc(sizeof *w);
        if (!w) return err_set(err, -ENOMEM, "cannot start the lease watchdog");
        *w = (struct lease_watchdog){.extra_ms = extra_ms, .conn = -1, .first = -1};
        list_add_tail(&k->lease_watchdogs, &w->link);
        r = start_watchdog(k, w, err);
    }
    if (r < 0)
        release_watchdog(w);
    else
        *ret_init = w->first;
    return r;
}

static bool is_leased(const struct attempt *a) {
    return a->state != ATTEMPT_ENDED && a->start.flags & RECORD_START_LEASE;
}

void keeper__lease_recover(struct keeper *k) {
    struct err err = {0};
    char path[PATHS_FULL_MAX];
    struct attempt_cursor cursor = {0};
    for (const struct attempt *a; !k->leased && (a = keeper__attempt_next(k, &cursor));)
        k->leased = is_leased(a);
    if (k->leased && lease_open(paths_run(&k->paths, "lease", path), &k->lease, &err) < 0)
        log_error("lease.open", "err=\"%s\" next=\"rely on the lease watchdog\"", err.text);
}

/* Kills the containers whose lease has expired, marks the watchdogs in use, and sets the time of the next check. */
static void kill_containers_past_lease(struct keeper *k) {
    struct attempt_cursor cursor = {0};
    int64_t next_ms = RENEW_MS;
    size_t killed = 0;
    k->leased = false;
    for (struct attempt *a; (a = keeper__attempt_next(k, &cursor));) {
        if (!is_leased(a)) continue;
        uint32_t extra_ms = record_lease_extra_ms(&a->start);
        int64_t left = lease_left_extended_ms(k->lease, extra_ms);
        struct lease_watchdog *w = find_watchdog(k, extra_ms);
        if (w) w->used = true;
        k->leased = true;
        if (left == 0) {
            keeper__kill(a);
            killed++;
        } else if (left < next_ms) {
            next_ms = left;
        }
    }
    k->leased_look_ms = k->now_ms + next_ms;
    if (killed) log_warn("lease.over", "sandboxes=%zu next=\"killed\"", killed);
}

int64_t keeper__lease_deadline_ms(const struct keeper *k) {
    int64_t left = k->leased && k->lease ? lease_left_ms(k->lease) : INT64_MAX;
    if (left == INT64_MAX) return left;
    return left > 0 ? k->now_ms + left : k->leased_look_ms;
}

void keeper__enforce_lease(struct keeper *k) {
    if (!k->leased || !k->lease) return;
    if (lease_left_ms(k->lease) > 0 && k->now_ms < k->leased_look_ms) return;
    kill_containers_past_lease(k);
    list_each_safe (it, &k->lease_watchdogs) {
        struct lease_watchdog *w = list_entry(it, struct lease_watchdog, link);
        if (w->used)
            w->used = false;
        else
            release_watchdog(w);
    }
}
