// SPDX-License-Identifier: Apache-2.0
/* EXEC requests. The process is reaped at once, without a record, because its zombie would block the container's
 * exit. Unless detached, it is killed when its peer disconnects. Its exit is reported only after its relay has
 * finished, since the peer then stops reading. */
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "keeper.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"
#include "reap.h"
#include "relay.h"

/* Its peer hears no more of it. */
static void exec_leave(struct exec *e) {
    loop_remove(&e->keeper->loop, &e->status);
    fd_close(&e->master); /* SIGHUP for who listens to it */
    list_del(&e->in_peer);
    e->peer = NULL;
}

static void exec_drop(struct exec *e) {
    struct keeper *k = e->keeper;
    exec_leave(e);
    fd_close(&e->relay_over);
    fair_share_release(&e->place);
    k->n_execs--;
    loop_free_later(&k->loop, &e->garbage, e);
}

static void answer_started(struct exec *e) {
    Orlop__KeeperMessage m = ORLOP__KEEPER_MESSAGE__INIT;
    Orlop__KeeperExecStarted s = ORLOP__KEEPER_EXEC_STARTED__INIT;
    s.pid = e->process.pid;
    s.fd_master = e->master >= 0 ? 0 : -1;
    m.id = e->id;
    m.what_case = ORLOP__KEEPER_MESSAGE__WHAT_EXEC_STARTED;
    m.exec_started = &s;
    e->started = true;
    keeper__send(e->peer, &m, e->master); /* the last use of e->peer: it may be cut off */
}

/* The child's report, if it is there. Whether the exec still is. */
static void resolve(struct exec *e) {
    if (!e->status.ready || e->process.handover) return;
    struct start_failure f;
    int r = keeper__read_report(e->status.fd, &f);
    if (r == -EAGAIN) return;
    loop_remove(&e->keeper->loop, &e->status);
    if (r == 0)
        answer_started(e);
    else
        keeper__send_failed(e->peer, e->id, f.error, f.phase, f.text);
}

static void on_exec_status(struct loop_source *s, uint32_t events) {
    (void) events;
    resolve(container_of(s, struct exec, status));
}

static void on_exec_end(struct loop_source *s, uint32_t events);

/* By edge: the pidfd of a process that ended while another of its sandbox traces it is readable,
 * but it cannot be reaped before the tracer lets go of it, which is the next edge. */
static int watch_process(struct exec *e) {
    return loop_add(&e->keeper->loop, &e->pidfd, e->process.pidfd, EPOLLIN | EPOLLET, on_exec_end);
}

/* The workload takes the place of the process that made all ready, if there is one. */
static bool go_on(struct exec *e) {
    (void) loop_release(&e->keeper->loop, &e->pidfd); /* container_exec_next closes it */
    if (!container_exec_next(&e->process)) return false;
    if (watch_process(e) < 0) {
        container_exec_undo(&e->process);
        return false;
    }
    if (e->signal) (void) sys_pidfd_send_signal(e->pidfd.fd, e->signal);
    resolve(e);
    return true;
}

/* The last word to its peer. */
static void tell_end(struct exec *e) {
    resolve(e); /* may cut the peer off: then e->peer is NULL */
    if (!e->started || !e->peer) return;
    Orlop__KeeperMessage m = ORLOP__KEEPER_MESSAGE__INIT;
    Orlop__KeeperExecExited x = ORLOP__KEEPER_EXEC_EXITED__INIT;
    x.exec = e->id;
    x.wait_status = e->wait_status;
    m.what_case = ORLOP__KEEPER_MESSAGE__WHAT_EXEC_EXITED;
    m.exec_exited = &x;
    struct peer *p = e->peer;
    exec_leave(e);
    keeper__send(p, &m, -1);
}

/* A relay may wait for a pipe's lock as long as its tenant likes: who has killed does not wait with it. */
static void settle(struct exec *e) {
    if (e->ended && (!e->relay.ready || e->killed)) tell_end(e);
    if (!e->pidfd.ready && !e->relay.ready) exec_drop(e);
}

static void end_with(struct exec *e, int wait_status) {
    e->ended = true;
    e->wait_status = wait_status;
    if (e->relay_over >= 0) (void) eventfd_write(e->relay_over, 1);
    fd_close(&e->relay_over);
    settle(e);
}

static void kill_relay(struct exec *e) {
    e->killed = true;
    if (e->relay.ready) (void) sys_pidfd_send_signal(e->relay.fd, RELAY_LEAVE);
}

static void on_relay_end(struct loop_source *s, uint32_t events) {
    (void) events;
    struct exec *e = container_of(s, struct exec, relay);
    struct reaped dead;
    if (reap_peek(P_PIDFD, (id_t) s->fd, &dead) == 1) reap_plain(dead.pid);
    loop_remove(&e->keeper->loop, s);
    settle(e);
}

static void on_exec_end(struct loop_source *s, uint32_t events) {
    (void) events;
    struct exec *e = container_of(s, struct exec, pidfd);
    struct reaped dead = {0};
    if (reap_peek(P_PIDFD, (id_t) s->fd, &dead) == 0) { /* traced: see watch_process */
        struct process_seen seen = process_read_stat(e->process.pid);
        if (seen.ended) end_with(e, seen.wait_status);
        return;
    }
    if (dead.pid) reap_plain(dead.pid);
    if (e->process.handover) {
        if (go_on(e)) return;
        dead.wait_status = SIGKILL; /* it, or what it left, was killed; or the report says why */
    }
    loop_remove(&e->keeper->loop, &e->pidfd);
    end_with(e, dead.wait_status);
}

static struct exec *exec_find(const struct peer *p, uint64_t id) {
    list_each (it, &p->execs) {
        struct exec *e = list_entry(it, struct exec, in_peer);
        if (e->id == id) return e;
    }
    return NULL;
}

static int target_of(struct keeper *k, const struct attempt *a, const Orlop__KeeperExec *x,
                     const int *fds, struct container_exec *ret, struct err *err) {
    *ret = (struct container_exec){.target_pidfd = a->pidfd.fd,
                                   .target_pid = a->start.pid,
                                   .cgroup_parent = k->paths.cgroup,
                                   .cgroup = a->start.cgroup,
                                   .stdio = {-1, -1, -1},
                                   .tty = x->tty,
                                   .devpts_fd = -1,
                                   .hostile = a->start.flags & RECORD_START_RELAYED};
    if (!x->tty) {
        ret->stdio[0] = fds[x->fd_stdin];
        ret->stdio[1] = fds[x->fd_stdout];
        ret->stdio[2] = fds[x->fd_stderr];
        return 0;
    }
    int fd = container_open_devpts(a->pidfd.fd, ret->hostile, err);
    if (fd < 0) return fd;
    ret->devpts_fd = fd;
    return 0;
}

/* Pipes of the relay take the place of those in STDIO. Output and errors that share one keep their order. */
static int prepare_relay(int stdio[static 3], struct relay *relay, struct err *err) {
    struct stat st[3] = {0};
    for (int i = 0; i < 3; i++) {
        if (fstat(stdio[i], &st[i]) < 0 || !S_ISFIFO(st[i].st_mode)) continue;
        bool shared = i == 2 && st[2].st_dev == st[1].st_dev && st[2].st_ino == st[1].st_ino;
        int r = shared ? 0 : relay_add_pipe(relay, i, err);
        if (r < 0) return r;
        relay->outer[i] = stdio[i];
        stdio[i] = relay->far[shared ? 1 : i];
    }
    return 0;
}

static int start_relay(struct exec *e, struct relay *relay) {
    if (!relay_is_wanted(relay)) return 0;
    if ((e->relay_over = eventfd(0, EFD_CLOEXEC)) < 0) return -errno;
    keeper__hide_memory(e->keeper, true);
    pid_t pid = relay_start(relay, e->relay_over, false, NULL);
    if (pid < 0) return pid;
    e->relay_pid = pid;
    int pidfd = sys_pidfd_open(pid, 0); /* our child, and not reaped */
    int r = pidfd < 0 ? pidfd : loop_add(&e->keeper->loop, &e->relay, pidfd, EPOLLIN, on_relay_end);
    if (r == 0) return 0;
    (void) kill(pid, SIGKILL); /* a stray now: to wait for it may be to wait for its tenant */
    fd_close(&pidfd);
    return r;
}

static bool has_place(const struct list *execs, pid_t sandbox, const char *app) {
    size_t n = 0;
    list_each (it, execs) n += list_entry(it, struct exec, place.node)->sandbox == sandbox;
    return n < KEEPER_EXECS_OF_ONE_MAX &&
           fair_share_is_free(execs, app, KEEPER_EXECS_MAX, KEEPER_EXECS_OF_ONE_MAX);
}

/* TAKES the descriptors of PROC, and MASTER. */
static int exec_add(struct peer *p, const Orlop__KeeperRequest *req, pid_t sandbox,
                    struct container_process *proc, int master, struct relay *relay) {
    struct keeper *k = p->keeper;
    struct exec *e = mem_zalloc(sizeof *e);
    int r = e ? 0 : -ENOMEM;
    if (e) {
        *e = (struct exec){
            .keeper = k, .peer = p, .id = req->id, .sandbox = sandbox, .master = master};
        e->relay_over = -1;
        e->detached = req->exec->detached;
        e->process = *proc;
        e->process.status_fd = -1; /* the loop's */
        r = watch_process(e);
    }
    if (r < 0) {
        container_exec_undo(proc);
        fd_close(&master);
        mem_free(e);
        return r;
    }
    list_add_tail(&p->execs, &e->in_peer);
    fair_share_take(&k->execs[req->exec->upkeep], &e->place, req->exec->app);
    k->n_execs++;
    r = start_relay(e, relay);
    if (r == 0)
        r = loop_add(&k->loop, &e->status, proc->status_fd, EPOLLIN | EPOLLET, on_exec_status);
    if (r == 0) return 0;
    fd_close(&proc->status_fd);
    e->signal = SIGKILL; /* its end drops it */
    (void) sys_pidfd_send_signal(e->pidfd.fd, SIGKILL);
    return r;
}

void keeper__exec(struct keeper *k, struct peer *p, const Orlop__KeeperRequest *req, const int *fds,
                  size_t n_fds) {
    const Orlop__KeeperExec *x = req->exec;
    struct task *t = keeper__task_find(k, x->task);
    struct attempt *a = t ? keeper__attempt_living(t) : NULL;
    if (!a || !a->pidfd.ready || a->state != ATTEMPT_RUNNING) {
        keeper__send_failed(p, req->id, ESRCH, "keeper", "the container is not running");
        return;
    }
    if (exec_find(p, req->id) || !has_place(&k->execs[x->upkeep], a->start.pid, x->app)) {
        keeper__send_failed(p, req->id, EBUSY, "keeper", "too many exec processes");
        return;
    }
    struct container_exec where;
    struct container_process proc;
    struct err err = {0};
    struct relay relay = RELAY_NONE;
    int master = -1;
    int r = target_of(k, a, x, fds, &where, &err);
    if (r == 0 && a->start.flags & RECORD_START_RELAYED)
        r = x->tty ? relay_add_terminal(&relay, x->rows, x->cols, &err)
                   : prepare_relay(where.stdio, &relay, &err);
    if (r == 0) {
        keeper__hide_memory(k, true);
        r = container_exec(x, fds, n_fds, &where, &proc, &master, &err);
    }
    fd_close(&where.devpts_fd);
    if (r == 0) {
        relay_interpose_on_pty_master(&relay, &master);
        r = exec_add(p, req, a->start.pid, &proc, master, &relay);
        if (r < 0) err_set(&err, r, "cannot watch the process");
    }
    relay_close(&relay);
    if (r < 0) keeper__send_failed(p, req->id, r, "keeper", err.text);
}

void keeper__exec_signal(struct peer *p, const Orlop__KeeperRequest *req) {
    struct exec *e = exec_find(p, req->signal->exec);
    if (e && e->process.handover && e->signal != SIGKILL) e->signal = (int) req->signal->signal;
    int r = e && !e->ended ? sys_pidfd_send_signal(e->pidfd.fd, req->signal->signal) : -ESRCH;
    if (e && req->signal->signal == SIGKILL) kill_relay(e);
    if (e) settle(e);
    if (r < 0)
        keeper__send_failed(p, req->id, r, "signal", r == -ESRCH ? "already exited" : err_text(r));
    else
        keeper__send_done(p, req->id);
}

void keeper__resize(struct peer *p, const Orlop__KeeperRequest *req) {
    struct exec *e = exec_find(p, req->resize->exec);
    struct winsize w = {.ws_row = (unsigned short) req->resize->rows,
                        .ws_col = (unsigned short) req->resize->cols};
    int r = !e || e->master < 0 ? -ESRCH : ioctl(e->master, TIOCSWINSZ, &w) < 0 ? -errno : 0;
    if (r < 0)
        keeper__send_failed(p, req->id, r, "resize", "no such terminal");
    else
        keeper__send_done(p, req->id);
}

/* Their peer is gone: reaped, nobody is told. */
void keeper__execs_abandon(struct peer *p) {
    list_each_safe (it, &p->execs) {
        struct exec *e = list_entry(it, struct exec, in_peer);
        exec_leave(e);
        if (e->detached) continue;
        e->signal = SIGKILL;
        if (!e->ended) (void) sys_pidfd_send_signal(e->pidfd.fd, SIGKILL);
        kill_relay(e);
    }
}
