// SPDX-License-Identifier: Apache-2.0
/* START: clone a sandbox.
 *
 * Happy path   FIFOs, clone; while the child builds its sandbox: our ends of the FIFOs, the log,
 *              the start record, held by the anchor, go byte; the child's status pipe ends without
 *              a report: `started`.
 * From memory  the child names another process in its report: that one's start record, held by the
 *              anchor, the child is killed: `started`. It is watched as one of an earlier keeper.
 * Refused      the task is closed; an attempt of it lives; a later attempt is known.
 * Repeated     the id is known: its entry (or its failure) is the answer, nothing is cloned.
 * Failure      before the clone: nothing is left. After it (no record could be written, a phase
 *              of the child failed): `failed` once the child has ended, and no `exited` event;
 *              that event instead, if who asked has gone meanwhile.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "keeper.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/model/defaults.h"
#include "proto/platform/sys.h"
#include "reap.h"
#include "relay.h"
#include "runtime/container/criu.h"

static void answer_started(struct peer *p, uint64_t id, const struct attempt *a) {
    if (a->failure) {
        keeper__send_failed(p, id, a->failure->error, a->failure->phase, a->failure->text);
        return;
    }
    Orlop__KeeperMessage m = ORLOP__KEEPER_MESSAGE__INIT;
    Orlop__SandboxEntry e;
    keeper__entry(a, &e);
    m.id = id;
    m.what_case = ORLOP__KEEPER_MESSAGE__WHAT_STARTED;
    m.started = &e;
    keeper__send(p, &m, -1);
}

void keeper__answer_starter(struct attempt *a) {
    struct waiter w = a->starter;
    a->starter = (struct waiter){0};
    if (w.peer) answer_started(w.peer, w.id, a);
}

static void set_failure(struct attempt *a, int error, const char *phase, const char *text) {
    if (a->failure) return;
    a->failure = mem_zalloc(sizeof *a->failure);
    if (!a->failure) return; /* it is reported as an exit with 127 then */
    a->failure->error = error < 0 ? -error : error;
    strncpy(a->failure->phase, phase, sizeof a->failure->phase - 1);
    strncpy(a->failure->text, text, sizeof a->failure->text - 1);
}

/* The next agent would take the process that brings a sandbox for the sandbox. */
void keeper__lose_starter(struct attempt *a) {
    a->starter = (struct waiter){0};
    if (!(a->start.flags & RECORD_START_RESUMES)) return;
    set_failure(a, ECANCELED, CRIU_PHASE, "the agent disconnected during the memory restore");
    keeper__kill(a);
}

int keeper__read_report(int status_fd, struct start_failure *ret) {
    struct container_report rep;
    ssize_t n = read(status_fd, &rep, sizeof rep);
    if (n == 0) return 0;
    if (n < 0) return errno == EAGAIN || errno == EINTR ? -EAGAIN : 0;
    if (n != sizeof rep) return 0; /* killed while it wrote: its exit says more */
    rep.phase[sizeof rep.phase - 1] = 0;
    rep.text[sizeof rep.text - 1] = 0;
    *ret = (struct start_failure){.error = rep.error > 0 ? rep.error : EIO, .resumed = rep.pid};
    memcpy(ret->phase, rep.phase, sizeof ret->phase);
    memcpy(ret->text, rep.text, sizeof ret->text);
    return 1;
}

/* PID takes the place of the child, which lives. */
static int take_resumed(struct keeper *k, struct attempt *a, pid_t pid, struct err *err) {
    struct container_process p;
    int r = container_resumed(pid, &p, err);
    if (r < 0) return r;
    struct record_start next = a->start;
    next.pid = p.pid;
    next.start_ticks = p.start_ticks;
    next.flags ^= RECORD_START_RESUMES | RECORD_START_RESUMED;
    if ((r = records_add_start(&k->records, &next)) < 0) {
        fd_close(&p.pidfd);
        return err_set(err, r, "cannot write the start record");
    }
    keeper__kill(a);
    (void) !waitpid(a->start.pid, NULL, 0); /* a moment */
    loop_remove(&k->loop, &a->pidfd);
    a->start = next;
    keeper__attempt_set_pid(k, a, p.pid, p.start_ticks);
    keeper__hold_process(k, a, p.pidfd);
    keeper__watch(k, a, p.pidfd);
    return 0;
}

/* R and F: of keeper__read_report. Without a report it has not come to anything. */
static void resolve_resume(struct keeper *k, struct attempt *a, int r,
                           const struct start_failure *f) {
    struct err err = {.text = "the container was killed during the memory restore"};
    struct reaped dead;
    if (r == 1 && !f->resumed) {
        set_failure(a, f->error, f->phase, f->text);
        return;
    }
    bool lives = r == 1 && !a->failure && a->pidfd.ready &&
                 reap_peek(P_PIDFD, (id_t) a->pidfd.fd, &dead) == 0;
    if (!lives || take_resumed(k, a, f->resumed, &err) < 0)
        set_failure(a, EIO, CRIU_PHASE, err.text);
}

void keeper__start_resolve(struct keeper *k, struct attempt *a) {
    if (!a->status.ready) return;
    struct start_failure f;
    int r = keeper__read_report(a->status.fd, &f);
    if (r == -EAGAIN) return;
    if (a->start.flags & RECORD_START_RESUMES)
        resolve_resume(k, a, r, &f);
    else if (r == 1)
        set_failure(a, f.error, f.phase, f.text);
    loop_remove(&k->loop, &a->status);
    if (a->failure || (r == 1 && !(a->start.flags & RECORD_START_RESUMED)))
        return; /* answered when it has ended, in a moment */
    keeper__attempt_move(a, ATTEMPT_RUNNING);
    keeper__answer_starter(a);
}

static void on_status(struct loop_source *s, uint32_t events) {
    (void) events;
    struct attempt *a = container_of(s, struct attempt, status);
    keeper__start_resolve(a->task->keeper, a);
}

/* It was cloned and must not live. Its exit is awaited as any other's. */
static void abort_start(struct attempt *a, int pidfd, int code, const char *phase,
                        const char *text) {
    (void) sys_pidfd_send_signal(pidfd, SIGKILL); /* ESRCH: it has ended by itself */
    set_failure(a, code, phase, text);
}

/* The pipes that it gets, or the terminal that we get. */
static int prepare_relay(const Orlop__SandboxSpec *s, const int *fds, struct relay *relay,
                         struct err *err) {
    if (!s->relayed) return 0;
    if (s->tty) return relay_add_terminal(relay, 0, 0, err);
    if (s->attached && s->attached->fd_stdin >= 0) relay->outer[0] = fds[s->attached->fd_stdin];
    int r = 0;
    for (int i = relay->outer[0] >= 0 || s->stdin_open ? 0 : 1; r == 0 && i < 3; i++)
        r = relay_add_pipe(relay, i, err);
    return r;
}

/* Its streams are open. The FIFO of its input has no end, as the relay has it open for writing, too. */
static int start_relay(struct keeper *k, struct attempt *a, struct relay *relay, int pidfd,
                       struct err *err) {
    char path[PATHS_FULL_MAX];
    int fifo[3] = {-1, -1, -1}, r = 0;
    for (int i = 0; r == 0 && relay->slave < 0 && i < 3; i++) {
        if (relay->near[i] < 0 || relay->outer[i] >= 0) continue;
        if (i) relay->readers[i - 1] = a->out[i - 1].source.fd;
        relay->outer[i] = fifo[i] =
            open(i ? keeper__fifo_path(k, &a->out[i - 1], path) : keeper__stdin_path(k, a, path),
                 (i ? O_WRONLY : O_RDWR) | O_NONBLOCK | O_CLOEXEC | O_NOFOLLOW);
        if (fifo[i] < 0) r = err_set(err, -errno, "cannot open %s", path);
    }
    keeper__hide_memory(k, true);
    if (r == 0) r = relay_start(relay, pidfd, true, err);
    for (int i = 0; i < 3; i++) fd_close(&fifo[i]);
    return r < 0 ? r : 0;
}

/* Everything after the clone. The log's files are made here and not before: the child needs longer
 * than we do. TAKES all of P, and of RELAY. */
static void adopt_child(struct keeper *k, struct attempt *a, struct container_process *p,
                        const Orlop__SandboxSpec *spec, const int *fds, struct relay *relay) {
    struct err err = {0};
    int log = keeper__streams_open(k, a, &err);
    if (log == 0) log = keeper__attach_pipes_from_spec(k, a, spec, fds, &err);
    relay_interpose_on_pty_master(relay, &p->master);
    if (log == 0 && relay_is_wanted(relay)) log = start_relay(k, a, relay, p->pidfd, &err);
    relay_close(relay); /* before anything of it runs */
    if (p->master >= 0 && log == 0)
        log = keeper__terminal_open(k, a, p->master, &err);
    else
        fd_close(&p->master);
    keeper__attempt_set_pid(k, a, p->pid, p->start_ticks);
    keeper__attempt_move(a, ATTEMPT_STARTING);
    int r = log < 0 ? 0 : records_add_start(&k->records, &a->start);
    if (log < 0) {
        abort_start(a, p->pidfd, log, "log", err.text);
    } else if (r < 0) {
        (void) err_set(&err, r, "cannot write the start record");
        abort_start(a, p->pidfd, r, "record", err.text);
    } else {
        keeper__hold_stream(k, &a->out[0]);
        keeper__hold_stream(k, &a->out[1]);
        keeper__hold_terminal(k, a);
        keeper__hold_process(k, a, p->pidfd);
        (void) !write(p->go_fd, "g", 1); /* EPIPE: the child has failed, its report says why */
        a->let_go = true;
    }
    fd_close(&p->go_fd);
    if (loop_add(&k->loop, &a->status, p->status_fd, EPOLLIN, on_status) < 0) {
        fd_close(&p->status_fd);
        abort_start(a, p->pidfd, ENOMEM, "keeper", "cannot allocate memory");
    }
    keeper__watch(k, a, steal_fd(&p->pidfd));
}

/* The keeper's own limit on descriptors is raised: the container gets a sane one unless it asks. */
static int add_nofile(struct keeper *k, Orlop__SandboxSpec *s) {
    for (size_t i = 0; i < s->n_limits; i++)
        if (s->limits[i]->resource == RLIMIT_NOFILE) return 0;
    Orlop__SandboxLimit **all = budget_alloc(&k->budget, (s->n_limits + 1) * sizeof(void *));
    Orlop__SandboxLimit *l = budget_alloc(&k->budget, sizeof *l);
    if (!all || !l) return -ENOMEM;
    *l = (Orlop__SandboxLimit) ORLOP__SANDBOX_LIMIT__INIT;
    l->resource = RLIMIT_NOFILE;
    l->hard = k->nofile_hard < DEFAULT_NOFILE_HARD ? k->nofile_hard : DEFAULT_NOFILE_HARD;
    l->soft = l->hard < DEFAULT_NOFILE_SOFT ? l->hard : DEFAULT_NOFILE_SOFT;
    if (s->n_limits) memcpy(all, s->limits, s->n_limits * sizeof(void *));
    all[s->n_limits] = l;
    s->limits = all;
    s->n_limits++;
    return 0;
}

static void fill_record(const Orlop__SandboxSpec *s, struct record_start *ret) {
    *ret = (struct record_start){
        .boot = s->boot, .attempt = s->attempt, .time_unix_ns = clock_unix_ns()};
    strncpy(ret->task, s->task, sizeof ret->task - 1);
    strncpy(ret->cgroup, s->cgroup, sizeof ret->cgroup - 1);
    if (s->tty) ret->flags |= RECORD_START_TTY;
    if (s->lease) ret->flags |= RECORD_START_LEASE | s->lease_extra_ms << RECORD_LEASE_EXTRA_SHIFT;
    if (s->relayed) ret->flags |= RECORD_START_RELAYED;
    if (s->memory) ret->flags |= RECORD_START_RESUMES;
    if (!s->log) return;
    ret->log_max_bytes = s->log->max_bytes;
    ret->log_max_files = s->log->max_files;
    if (s->log->none) ret->flags |= RECORD_START_LOG_NONE;
}

/* -1: it joins none. */
static int find_joined(const struct keeper *k, const char *id, int *ret, struct err *err) {
    const struct task *t = *id ? keeper__task_find(k, id) : NULL;
    const struct attempt *a = t ? keeper__attempt_living(t) : NULL;
    *ret = -1;
    if (!*id) return 0;
    if (!a || a->state != ATTEMPT_RUNNING || !a->pidfd.ready)
        return err_say(err, -ESRCH, "cannot share a namespace: task %s is not running", id);
    *ret = a->pidfd.fd;
    return 0;
}

static int spawn(struct keeper *k, struct attempt *a, Orlop__SandboxSpec *spec, const int *fds,
                 size_t n_fds, struct err *err) {
    int r = add_nofile(k, spec);
    if (r < 0) return err_set(err, r, "limits");
    bool input = spec->stdin_open && !spec->tty;
    if ((r = keeper__streams_make(k, a, err)) < 0) return r;
    if (input && (r = keeper__stdin_make(k, a, err)) < 0) return r;
    char in[PATHS_FULL_MAX], out[PATHS_FULL_MAX], errout[PATHS_FULL_MAX];
    struct container_joins joins;
    r = find_joined(k, spec->join_network, &joins.network, err);
    if (r == 0) r = find_joined(k, spec->join_pid, &joins.pid, err);
    if (r == 0) r = find_joined(k, spec->join_ipc, &joins.ipc, err);
    int lease_init = 0;
    if (r == 0 && spec->lease)
        r = keeper__ensure_lease_watchdog(k, spec->lease_extra_ms, &lease_init, err);
    if (r < 0) return r;
    struct relay relay = RELAY_NONE;
    bool own_pids = !spec->host_pid && !*spec->join_pid;
    struct record_unstarted last_word = records_unstarted_of(&a->start);
    struct container_host host = {.cgroup_parent = k->paths.cgroup,
                                  .joins = &joins,
                                  .stdin_path = input ? keeper__stdin_path(k, a, in) : NULL,
                                  .stdio = relay.far,
                                  .last_word_fd = k->records.unstarted,
                                  .last_word = &last_word,
                                  .last_word_len = sizeof last_word,
                                  .within = own_pids ? lease_init : 0};
    struct container_process p;
    keeper__hide_memory(k, true);
    r = prepare_relay(spec, fds, &relay, err);
    if (r == 0)
        r = container_spawn(spec, fds, n_fds, &host, keeper__fifo_path(k, &a->out[0], out),
                            keeper__fifo_path(k, &a->out[1], errout), &p, err);
    if (r == 0) adopt_child(k, a, &p, spec, fds, &relay);
    relay_close(&relay);
    return r;
}

static bool older(const struct attempt *known, const Orlop__SandboxSpec *s) {
    if (known->start.boot != s->boot) return s->boot < known->start.boot;
    return s->attempt < known->start.attempt;
}

/* Whether START was answered without a clone: repeated, or refused. */
static bool answered(struct peer *p, uint64_t id, struct task *t, const Orlop__SandboxSpec *s) {
    struct attempt *known = keeper__attempt_find(t, s->boot, s->attempt);
    if (known &&
        known->state == ATTEMPT_STARTING) { /* still starting: the later one to ask is answered */
        struct waiter earlier = known->starter;
        known->starter = (struct waiter){p, id};
        if (earlier.peer)
            keeper__send_failed(earlier.peer, earlier.id, EALREADY, "keeper",
                                "superseded by a repeated start request");
        return true;
    }
    if (known) {
        answer_started(p, id, known);
        return true;
    }
    const char *why = NULL;
    int code = 0;
    struct attempt *newest = keeper__attempt_newest(t);
    if (t->closed) {
        code = ESHUTDOWN;
        why = "the task is closed and cannot be restarted";
    } else if (keeper__attempt_living(t)) {
        code = EBUSY;
        why = "another attempt of the task is running";
    } else if (newest && older(newest, s)) {
        code = ESTALE;
        why = "a later attempt of the task is known";
    }
    if (why) keeper__send_failed(p, id, code, "keeper", why);
    return why != NULL;
}

void keeper__start(struct keeper *k, struct peer *p, Orlop__KeeperRequest *req, const int *fds,
                   size_t n_fds) {
    Orlop__SandboxSpec *spec = req->start;
    struct task *t = keeper__task_get(k, spec->task);
    if (!t) {
        keeper__send_failed(p, req->id, ENOMEM, "keeper", "cannot allocate memory");
        return;
    }
    if (answered(p, req->id, t, spec)) return;
    struct record_start rec;
    fill_record(spec, &rec);
    struct err err = {0};
    struct attempt *a = keeper__attempt_new(t, &rec);
    int r = a ? 0 : err_set(&err, -ENOMEM, "attempt");
    if (a) {
        a->starter = (struct waiter){p, req->id};
        r = spawn(k, a, spec, fds, n_fds, &err);
    }
    if (r == 0) {
        keeper__attempt_prune(k, t);
        keeper__compact(k);
        return;
    }
    log_warn("start.failed", "task=%s err=\"%s\"", t->id, err.text);
    keeper__send_failed(p, req->id, r, "clone", err.text);
    if (a) keeper__attempt_drop(k, a);
    if (list_empty(&t->attempts) && !t->closed) keeper__task_drop(k, t);
}
