// SPDX-License-Identifier: Apache-2.0
/* The supervisor's descriptor store (fdstore.h). It holds FIFOs so that output survives the keeper, terminals to
 * prevent SIGHUP, and pidfds to record the exits of containers that the host's init reaps (Linux 6.15 and later). */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "anchor_int.h"
#include "fdstore.h"
#include "fifo_watchdog.h"
#include "outq.h"
#include "process.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"
#include "reap.h"

struct held {
    struct anchor *anchor;
    int fd;
    bool named;                 /* since the keeper's present connection */
    struct loop_source process; /* a pidfd, until it is reaped */
    pid_t pid;                  /* of a pidfd: whose, and when it was started */
    uint64_t start_ticks;
    bool reaped; /* and no record written by us */
    bool leased;
    uint32_t lease_extra_ms;
    struct loop_garbage garbage;
};

static void drop(struct anchor *a, const char *name) {
    struct held *h = map_del(&a->held, name);
    if (!h) return;
    (void) loop_release(&a->loop, &h->process);
    fifo_watchdog_enter(&a->paths, ""); /* the last close of a FIFO takes its lock */
    fd_close(&h->fd);
    fifo_watchdog_leave();
    loop_free_later(&a->loop, &h->garbage, h);
}

/* ---- sandboxes that are nobody's children ---- */

static void record(struct anchor *a, struct held *h) {
    struct record_exit rec = {
        .start_ticks = h->start_ticks, .time_unix_ns = clock_unix_ns(), .pid = h->pid, .known = 1};
    if (!reap_status(h->fd, &rec.wait_status)) return;
    int r = records_add_exit(&a->records, &rec); /* twice is as good as once */
    if (r < 0) log_error("exit.record", "pid=%d err=\"%s\"", (int) h->pid, err_text(r));
    h->reaped = r < 0;
}

static void on_reaped(struct loop_source *s, uint32_t events) {
    (void) events;
    struct held *h = container_of(s, struct held, process);
    (void) loop_release(&h->anchor->loop, s); /* the descriptor stays h->fd */
    h->reaped = true;
    if (!h->anchor->keeper.ready || !h->named) record(h->anchor, h); /* else the keeper sees it */
}

static void watch(struct anchor *a, struct held *h, const struct fdstore_record *r) {
    h->pid = r->pid;
    h->start_ticks = r->start_ticks;
    if (loop_add(&a->loop, &h->process, h->fd, 0, on_reaped) < 0) /* POLLHUP comes always */
        log_warn("held.process", "pid=%d err=\"not watched\"", (int) h->pid);
}

/* ---- records ---- */

/* TAKES FD. */
static void hold(struct anchor *a, const struct fdstore_record *r, int fd) {
    const char *name = r->name;
    drop(a, name);
    struct held *h = mem_alloc(sizeof *h);
    if (h) *h = (struct held){.anchor = a, .fd = fd, .named = true};
    if (h && map_set(&a->held, name, h) == 0) {
        if (str_ends(name, FDSTORE_PROCESS)) watch(a, h, r);
        return;
    }
    log_error("held.lost", "name=\"%s\" err=\"out of memory\"", name);
    mem_free(h);
    fd_close(&fd);
}

static void name_none(struct anchor *a) {
    const char *name;
    void *value;
    for (size_t i = 0; map_next(&a->held, &i, &name, &value);)
        ((struct held *) value)->named = false;
}

/* A process that the new keeper did not find alive: it may wait for our record. */
static void drop_unnamed(struct anchor *a) {
    const char *name;
    void *value;
    for (size_t i = 0; map_next(&a->held, &i, &name, &value);) {
        struct held *h = value;
        if (h->named) continue;
        if (h->pid > 0) record(a, h);
        drop(a, name);
    }
}

static void tell(struct anchor *a, enum fdstore_op op, const char *name, int fd) {
    struct fdstore_record r = {.magic = FDSTORE_MAGIC, .op = op};
    strncpy(r.name, name, sizeof r.name - 1);
    int e = a->keeper.ready ? outq_send(&a->to_keeper, a->keeper.fd, &r, sizeof r, fd) : 0;
    if (e < 0 && e != -EPIPE) log_warn("held.tell", "op=%d err=\"%s\"", op, err_text(e));
    if (a->keeper.ready && !outq_empty(&a->to_keeper))
        loop_events(&a->loop, &a->keeper, EPOLLIN | EPOLLOUT);
}

static void give(struct anchor *a, const char *name) {
    struct held *h = map_get(&a->held, name);
    if (!h) return;
    h->named = true;
    tell(a, FDSTORE_GIVE, name, h->fd);
}

/* ---- the lease ---- */

static void lease(struct anchor *a, const char *name, uint32_t extra_ms) {
    struct err err = {0};
    char path[PATHS_FULL_MAX];
    struct held *h = map_get(&a->held, name);
    if (!a->lease && lease_open(paths_run(&a->paths, "lease", path), &a->lease, &err) < 0)
        log_error("lease.open", "err=\"%s\" next=\"rely on the lease watchdog\"", err.text);
    if (!h || !a->lease) return;
    h->leased = a->leased = true;
    h->lease_extra_ms = extra_ms;
}

/* Also done by the keeper; for when that one stands still. */
void anchor__lease_turn(struct anchor *a) {
    void *value;
    size_t n = 0;
    if (!a->leased) return;
    int64_t next_ms = LEASE_AGAIN_MS;
    for (size_t i = 0; map_next(&a->held, &i, NULL, &value);) {
        const struct held *h = value;
        if (!h->leased || h->reaped) continue;
        n++;
        int64_t left = lease_left_extended_ms(a->lease, h->lease_extra_ms);
        if (left == 0) (void) sys_pidfd_send_signal(h->fd, SIGKILL); /* ESRCH: it has ended */
        if (left > 0 && left < next_ms) next_ms = left;
    }
    a->leased = n > 0;
    a->lease_check_ms = a->now_ms + next_ms;
}

int64_t anchor__lease_deadline_ms(const struct anchor *a) {
    int64_t left = a->leased ? lease_left_ms(a->lease) : INT64_MAX;
    if (left == INT64_MAX) return left;
    return left > 0 ? a->now_ms + left : a->lease_check_ms;
}

/* ---- a keeper of another version ---- */

/* We hold all that it has: it may become what we are. Once, or it would be for ever where the
 * keeper does not come out as we expect. */
static void upgrade_keeper(struct anchor *a) {
    if (a->compared) return;
    a->compared = true;
    char path[48];
    snprintf(path, sizeof path, "/proc/%d/exe", (int) a->roles[ROLE_KEEPER].pid);
    auto_fd int its = open(path, O_RDONLY | O_CLOEXEC);
    auto_fd int ours = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
    int same = its < 0 || ours < 0 ? -ENOENT : process_same_file(its, ours);
    if (same == 1) return;
    if (same == 0) tell(a, FDSTORE_UPGRADE, "", ours);
    log_info("keeper.upgrade", "pid=%d asked=\"%s\"", (int) a->roles[ROLE_KEEPER].pid,
             same == 0 ? "yes" : err_text(same));
}

static void keeper_gone(struct anchor *a) {
    loop_remove(&a->loop, &a->keeper);
    outq_fini(&a->to_keeper);
    a->next_connect_ms = a->now_ms;
}

static void on_record(struct anchor *a, struct fdstore_record *r, int *fd) {
    r->name[sizeof r->name - 1] = 0;
    switch (r->op) {
    case FDSTORE_HOLD:
        if (*fd >= 0) hold(a, r, steal_fd(fd));
        break;
    case FDSTORE_DROP:
        drop(a, r->name);
        break;
    case FDSTORE_LEASE:
        lease(a, r->name, r->lease_extra_ms);
        break;
    case FDSTORE_ASK:
        give(a, r->name);
        break;
    case FDSTORE_SYNC:
        drop_unnamed(a);
        tell(a, FDSTORE_SYNCED, "", -1);
        upgrade_keeper(a);
        break;
    default:
        log_warn("held.record", "op=%u", r->op);
    }
}

/* One record. False: there is no more for now, or for ever. */
static bool take(struct anchor *a) {
    struct fdstore_record r;
    int fds[LIMIT_PACKET_FDS];
    size_t n_fds;
    int n = packet_receive(a->keeper.fd, &r, sizeof r, fds, &n_fds);
    if (n == -EAGAIN) return false;
    if (n == sizeof r && r.magic == FDSTORE_MAGIC && n_fds <= 1) {
        int fd = n_fds ? fds[0] : -1;
        on_record(a, &r, &fd);
        fd_close(&fd);
        return true;
    }
    if (n == -EMSGSIZE) /* out of descriptors, most likely: RLIMIT_NOFILE is too low */
        log_error("held.lost", "err=\"a FIFO could not be held\"");
    for (size_t i = 0; i < n_fds; i++) fd_close(&fds[i]);
    if (n == -EMSGSIZE) return true;
    keeper_gone(a);
    return false;
}

static void on_keeper(struct loop_source *s, uint32_t events) {
    struct anchor *a = container_of(s, struct anchor, keeper);
    if (events & EPOLLOUT) {
        int r = outq_flush(&a->to_keeper, s->fd); /* when it is broken, reading says so */
        if (r < 0 || outq_empty(&a->to_keeper)) loop_events(&a->loop, s, EPOLLIN);
    }
    if (events & (EPOLLIN | EPOLLHUP | EPOLLERR)) (void) take(a);
}

/* Its last words name the FIFOs of what it has just started; a child of it that is about to end may
 * still hold the socket open, so the end of the file is not waited for. */
void anchor__fdstore_rest(struct anchor *a) {
    while (a->keeper.ready && take(a)) continue;
    keeper_gone(a);
    const char *name;
    void *value;
    for (size_t i = 0; map_next(&a->held, &i, &name, &value);)
        if (((struct held *) value)->reaped) record(a, value);
}

void anchor__fdstore_turn(struct anchor *a) {
    if (a->keeper.ready || !a->roles[ROLE_KEEPER].pid || a->now_ms < a->next_connect_ms) return;
    a->next_connect_ms = a->now_ms + HELD_RETRY_MS;
    char path[PATHS_FULL_MAX];
    auto_fd int fd = packet_connect(paths_run(&a->paths, "hold.sock", path));
    if (fd < 0) return; /* it is not up yet */
    name_none(a);
    outq_init(&a->to_keeper, HELD_QUEUE_MAX);
    if (loop_add(&a->loop, &a->keeper, fd, EPOLLIN, on_keeper) == 0) fd = -1; /* the loop's */
}

void anchor__fdstore_farewell(struct anchor *a) {
    tell(a, FDSTORE_FAREWELL, "", -1);
}
