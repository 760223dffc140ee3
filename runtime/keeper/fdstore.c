// SPDX-License-Identifier: Apache-2.0
/* The keeper's side of hold.sock. Also restarts a killed anchor, and holds DNS sockets for the next agent. */
#include "fdstore.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "keeper.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/platform/sys.h"
#include "reap.h"

enum {
    HOLD_QUEUE_MAX = 8 << 20,
    ANCHOR_RETRY_MS = 1000,
    ANCHOR_FIRST_MS = 5000,
    ANCHOR_HUNG_MS = 30000,
    NAMES_LEFT_S = 30 /* who asks waits no longer in vain, and others may have the ports */
};

static_assert((int) FDSTORE_NAME_MAX >= (int) FIFO_NAME_MAX, "a FIFO's name fits a record");

/* From now on either may die alone. */
static void synced(struct keeper *k) {
    struct ucred who = {0};
    socklen_t len = sizeof who;
    k->hold.synced = true;
    keeper__terminals_answered(k);
    (void) getsockopt(k->hold.anchor.fd, SOL_SOCKET, SO_PEERCRED, &who, &len);
    log_info("anchor.connected", "anchor=%d keeper=%d tasks=%zu", (int) who.pid, (int) getpid(),
             map_len(&k->tasks));
}

static void names_keep(struct keeper *k, int fd);

/* One record of the anchor's. False: there is none, or it is gone. */
static bool hear(struct keeper *k, bool *ret_gone) {
    struct fdstore_record r;
    int fds[LIMIT_PACKET_FDS];
    size_t n_fds;
    int n = packet_receive(k->hold.anchor.fd, &r, sizeof r, fds, &n_fds);
    *ret_gone = n != -EAGAIN;
    if (n < 0) return false;
    bool ours = n == sizeof r && r.magic == FDSTORE_MAGIC;
    r.name[sizeof r.name - 1] = 0;
    if (ours && r.op == FDSTORE_UPGRADE && n_fds == 1) {
        fd_close(&k->upgrade);
        k->upgrade = steal_fd(&fds[0]);
        return true;
    }
    if (ours && r.op == FDSTORE_GIVE && n_fds == 1 && strcmp(r.name, FDSTORE_NAMES) == 0) {
        if (!k->hold.names.ready) names_keep(k, steal_fd(&fds[0]));
        fd_close(&fds[0]);
        return true;
    }
    if (ours && r.op == FDSTORE_GIVE && n_fds == 1) {
        keeper__terminal_given(k, r.name, fds[0]);
        return true;
    }
    for (size_t i = 0; i < n_fds; i++) fd_close(&fds[i]);
    if (!ours || (r.op != FDSTORE_FAREWELL && r.op != FDSTORE_SYNCED)) return false;
    k->hold.farewell |= r.op == FDSTORE_FAREWELL;
    if (r.op == FDSTORE_SYNCED) synced(k);
    return true;
}

/* Its goodbye may wait in the socket when a record to it could not be sent any more. */
static void anchor_gone(struct keeper *k) {
    if (!k->hold.anchor.ready) return;
    for (bool gone; hear(k, &gone);) continue;
    loop_remove(&k->loop, &k->hold.anchor);
    outq_fini(&k->hold.out);
    k->hold.next_try_ms = k->now_ms;
    log_warn("anchor.gone", "farewell=%d", k->hold.farewell);
}

static void send_record(struct keeper *k, const struct fdstore_record *r, int fd) {
    struct hold *h = &k->hold;
    if (!h->anchor.ready) return; /* it is told everything when it connects */
    if (outq_send(&h->out, h->anchor.fd, r, sizeof *r, fd) < 0) {
        anchor_gone(k);
        return;
    }
    if (!outq_empty(&h->out)) loop_events(&k->loop, &h->anchor, EPOLLIN | EPOLLOUT);
}

static void tell(struct keeper *k, enum fdstore_op op, const char *name, int fd) {
    struct fdstore_record r = {.magic = FDSTORE_MAGIC, .op = op};
    strncpy(r.name, name, sizeof r.name - 1);
    send_record(k, &r, fd);
}

void keeper__hold_stream(struct keeper *k, struct stream *s) {
    char name[FIFO_NAME_MAX];
    if (s->source.ready) tell(k, FDSTORE_HOLD, keeper__fifo_name(s, name), s->source.fd);
}

void keeper__hold_drop(struct keeper *k, struct stream *s) {
    char name[FIFO_NAME_MAX];
    tell(k, FDSTORE_DROP, keeper__fifo_name(s, name), -1);
}

static const char *process_name(const struct attempt *a, char buf[static FIFO_NAME_MAX]) {
    char attempt[ATTEMPT_NAME_MAX];
    snprintf(buf, FIFO_NAME_MAX, "%s" FDSTORE_PROCESS, keeper__attempt_name(a, attempt));
    return buf;
}

const char *keeper__terminal_name(const struct attempt *a, char buf[static FIFO_NAME_MAX]) {
    char attempt[ATTEMPT_NAME_MAX];
    snprintf(buf, FIFO_NAME_MAX, "%s" FDSTORE_TERMINAL, keeper__attempt_name(a, attempt));
    return buf;
}

void keeper__hold_terminal(struct keeper *k, struct attempt *a) {
    char name[FIFO_NAME_MAX];
    if (a->terminal.master.ready)
        tell(k, FDSTORE_HOLD, keeper__terminal_name(a, name), a->terminal.master.fd);
    else if (a->terminal.asked)
        tell(k, FDSTORE_ASK, keeper__terminal_name(a, name), -1);
}

void keeper__hold_drop_terminal(struct keeper *k, struct attempt *a) {
    char name[FIFO_NAME_MAX];
    tell(k, FDSTORE_DROP, keeper__terminal_name(a, name), -1);
}

void keeper__hold_process(struct keeper *k, struct attempt *a, int pidfd) {
    struct fdstore_record r = {.magic = FDSTORE_MAGIC,
                               .op = FDSTORE_HOLD,
                               .pid = a->start.pid,
                               .start_ticks = a->start.start_ticks};
    char name[FIFO_NAME_MAX];
    strncpy(r.name, process_name(a, name), sizeof r.name - 1);
    if (pidfd >= 0) send_record(k, &r, pidfd);
    r.op = FDSTORE_LEASE;
    r.lease_extra_ms = record_lease_extra_ms(&a->start);
    if (pidfd >= 0 && a->start.flags & RECORD_START_LEASE) send_record(k, &r, -1);
}

void keeper__hold_drop_process(struct keeper *k, struct attempt *a) {
    char name[FIFO_NAME_MAX];
    tell(k, FDSTORE_DROP, process_name(a, name), -1);
}

static void tell_all(struct keeper *k) {
    struct attempt_cursor cursor = {0};
    for (struct attempt *a; (a = keeper__attempt_next(k, &cursor));) {
        keeper__hold_stream(k, &a->out[0]);
        keeper__hold_stream(k, &a->out[1]);
        keeper__hold_terminal(k, a);
        keeper__hold_process(k, a, a->pidfd.ready ? a->pidfd.fd : a->pidfd_awaiting);
    }
    bool has = k->hold.names.ready;
    tell(k, has ? FDSTORE_HOLD : FDSTORE_ASK, FDSTORE_NAMES, has ? k->hold.names.fd : -1);
    tell(k, FDSTORE_SYNC, "", -1);
}

static void on_anchor(struct loop_source *s, uint32_t events) {
    struct keeper *k = container_of(s, struct keeper, hold.anchor);
    if (events & EPOLLOUT) {
        if (outq_flush(&k->hold.out, s->fd) < 0) {
            anchor_gone(k);
            return;
        }
        if (outq_empty(&k->hold.out)) loop_events(&k->loop, s, EPOLLIN);
    }
    if (!(events & (EPOLLIN | EPOLLHUP | EPOLLERR))) return;
    bool gone;
    if (!hear(k, &gone) && gone) anchor_gone(k);
}

/* One anchor at a time: the lock allows no other, so a new connection means that the old one is
 * dead. */
static void on_hold_connect(struct loop_source *s, uint32_t events) {
    (void) events;
    struct keeper *k = container_of(s, struct keeper, hold.listener);
    auto_fd int fd = accept4(s->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd < 0 || !packet_peer_ok(fd)) return;
    anchor_gone(k);
    outq_init(&k->hold.out, HOLD_QUEUE_MAX);
    if (loop_add(&k->loop, &k->hold.anchor, fd, EPOLLIN, on_anchor) < 0) return;
    fd = -1; /* the loop's */
    k->hold.farewell = false;
    tell_all(k);
}

int keeper__hold_listen(struct keeper *k, struct err *err) {
    char path[PATHS_FULL_MAX];
    int fd = packet_listen(paths_run(&k->paths, "hold.sock", path), err);
    if (fd < 0) return fd;
    int r = loop_add(&k->loop, &k->hold.listener, fd, EPOLLIN, on_hold_connect);
    if (r < 0) fd_close(&fd);
    k->hold.next_try_ms =
        k->now_ms + ANCHOR_FIRST_MS; /* the one that started us connects by then */
    k->hold.hung_ms = k->now_ms + ANCHOR_HUNG_MS;
    return r;
}

static void on_child(struct loop_source *s, uint32_t events) {
    (void) events;
    struct keeper *k = container_of(s, struct keeper, hold.child_pidfd);
    reap_plain(k->hold.child);
    loop_remove(&k->loop, s);
}

[[noreturn]] static void exec_anchor(char **argv) {
    sigset_t none;
    sigemptyset(&none);
    (void) sigprocmask(SIG_SETMASK, &none, NULL);
    (void) signal(SIGPIPE, SIG_DFL);
    (void) setsid();
    execv("/proc/self/exe", argv); /* our own read-only mount: the file that we were started from */
    _exit(127);
}

static void start_anchor(struct keeper *k) {
    keeper__hide_memory(k, false); /* it execs with arguments from our heap */
    pid_t pid = fork();
    if (pid == 0) exec_anchor(k->anchor_argv);
    keeper__hide_memory(k, true);
    if (pid < 0) {
        log_warn("anchor.start", "err=\"%s\" next=\"retry in %d ms\"", err_text(errno),
                 ANCHOR_RETRY_MS);
        return;
    }
    log_info("anchor.start", "pid=%d", (int) pid);
    int fd = sys_pidfd_open(pid, 0);
    k->hold.child = pid;
    if (fd >= 0 && loop_add(&k->loop, &k->hold.child_pidfd, fd, EPOLLIN, on_child) < 0)
        fd_close(&fd);
}

/* ---- names.sock ---- */

static void names_drop(struct keeper *k) {
    loop_remove(&k->loop, &k->hold.names_late);
    loop_remove(&k->loop, &k->hold.names);
}

static void on_names_late(struct loop_source *s, uint32_t events) {
    (void) events;
    struct keeper *k = container_of(s, struct keeper, hold.names_late);
    log_warn("names.drop", "why=\"no agent has connected for %d s\"", NAMES_LEFT_S);
    names_drop(k);
    tell(k, FDSTORE_DROP, FDSTORE_NAMES, -1);
}

static void on_names_left(struct loop_source *s, uint32_t events) {
    (void) events;
    struct keeper *k = container_of(s, struct keeper, hold.names);
    struct itimerspec at = {.it_value.tv_sec = NAMES_LEFT_S};
    struct pollfd end = {.fd = s->fd};
    if (poll(&end, 1, 0) != 1) return; /* that was the one before, in the same turn of the loop */
    auto_fd int fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
    if (fd >= 0 && timerfd_settime(fd, 0, &at, NULL) == 0 &&
        loop_add(&k->loop, &k->hold.names_late, fd, EPOLLIN, on_names_late) == 0)
        fd = -1; /* the loop's */
    else
        on_names_late(&k->hold.names_late, 0);
}

/* TAKES FD. Only its end is listened for, once. */
static void names_keep(struct keeper *k, int fd) {
    names_drop(k);
    if (loop_add(&k->loop, &k->hold.names, fd, EPOLLONESHOT, on_names_left) < 0) fd_close(&fd);
}

static void on_names_record(struct loop_source *s, uint32_t events) {
    (void) events;
    struct keeper *k = container_of(s, struct keeper, hold.names_comes);
    struct fdstore_record r, give = {.magic = FDSTORE_MAGIC, .op = FDSTORE_GIVE};
    int fds[LIMIT_PACKET_FDS];
    size_t n_fds;
    int n = packet_receive(s->fd, &r, sizeof r, fds, &n_fds);
    if (n == -EAGAIN) return;
    auto_fd int fd = loop_release(&k->loop, s);
    for (size_t i = 0; i < n_fds; i++) fd_close(&fds[i]);
    if (n != sizeof r || r.magic != FDSTORE_MAGIC) return;
    bool has = k->hold.names.ready;
    if (r.op == FDSTORE_ASK && packet_send(fd, &give, sizeof give, &k->hold.names.fd, has) < 0)
        return;
    names_keep(k, steal_fd(&fd));
    tell(k, k->hold.names.ready ? FDSTORE_HOLD : FDSTORE_DROP, FDSTORE_NAMES, k->hold.names.fd);
}

static void on_names_connect(struct loop_source *s, uint32_t events) {
    (void) events;
    struct keeper *k = container_of(s, struct keeper, hold.names_listener);
    auto_fd int fd = accept4(s->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd < 0 || !packet_peer_ok(fd)) return;
    /* An agent may have left its sockets and died, and the next one be here, before it was their turn. */
    if (k->hold.names_comes.ready) on_names_record(&k->hold.names_comes, 0);
    loop_remove(&k->loop, &k->hold.names_comes); /* one that has said nothing yet */
    if (loop_add(&k->loop, &k->hold.names_comes, fd, EPOLLIN, on_names_record) == 0)
        fd = -1; /* the loop's */
}

/* Not before the anchor has given back what it has: who connects gets all. */
static void names_listen(struct keeper *k) {
    struct err err = {0};
    char path[PATHS_FULL_MAX];
    auto_fd int fd = packet_listen(paths_run(&k->paths, "names.sock", path), &err);
    if (fd >= 0 && loop_add(&k->loop, &k->hold.names_listener, fd, EPOLLIN, on_names_connect) == 0)
        fd = -1; /* the loop's */
    else
        log_warn("names.listen", "err=\"%s\" next=\"DNS fails during agent restarts\"", err.text);
}

/* ---- */

/* Nobody else would hold what is started before the anchor does: killed then, we would take the
 * bytes in its FIFOs along, and its terminal. An anchor that is alive connects within
 * milliseconds. */
static void serve_when_held(struct keeper *k) {
    char lock[PATHS_FULL_MAX];
    if (k->serves) return;
    bool comes = k->now_ms < k->hold.hung_ms &&
                 fd_lock_holder(paths_run(&k->paths, "anchor.lock", lock)) != 0;
    if (!k->hold.synced && comes) return;
    keeper__serve(k);
    names_listen(k);
}

void keeper__hold_turn(struct keeper *k) {
    struct hold *h = &k->hold;
    serve_when_held(k);
    if (h->anchor.ready || h->farewell || !k->anchor_argv || k->now_ms < h->next_try_ms) return;
    h->next_try_ms = k->now_ms + ANCHOR_RETRY_MS;
    char lock[PATHS_FULL_MAX];
    if (h->child_pidfd.ready || fd_lock_holder(paths_run(&k->paths, "anchor.lock", lock)) != 0)
        return;
    start_anchor(k);
}
