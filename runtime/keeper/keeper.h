// SPDX-License-Identifier: Apache-2.0
/* Internals of the keeper (container monitor). One event loop, which blocks only on disk I/O. Tasks own attempts; an
 * attempt owns its streams, pidfd and pipes; a peer owns its socket and execs.
 * START: validate, create FIFOs, clone, record, HOLD to the anchor, go byte, exec, respond.
 * Exit: record, reap, drain the FIFOs, broadcast `exited`.
 * CLOSE: record, SIGKILL, respond `closed` after the exit. */
#ifndef ORLOP_KEEPER_KEEPER_H
#define ORLOP_KEEPER_KEEPER_H

#include <stdint.h>
#include <sys/types.h>

#include "keeper.pb-c.h"
#include "lease.h"
#include "log_writer.h"
#include "loop.h"
#include "outq.h"
#include "proto/base/list.h"
#include "proto/base/map.h"
#include "proto/base/paths.h"
#include "proto/base/ratelimit.h"
#include "proto/model/fair_share.h"
#include "records.h"
#include "request.h"
#include "runtime/container/container.h"

enum {
    KEEPER_PID_BUCKETS = 1024,
    KEEPER_PEERS_MAX = 16,
    KEEPER_EXECS_MAX = 1024, /* not reaped yet, all peers together: proto/model/fair_share.h */
    KEEPER_EXECS_OF_ONE_MAX = 128, /* per container or tenant, which can prevent their reaping */
    KEEPER_ENDED_KEPT = 2,         /* ended attempts of a task beside its newest */
    KEEPER_CLOSE_WAITERS_MAX = 8,
    KEEPER_PEER_QUEUE_MAX = 4 << 20,
    STREAM_STEP = 64 * 1024, /* bytes per stream and turn */
    STREAM_RATE = 4 << 20,   /* bytes per second and stream */
    STREAM_BURST = 1 << 20,
    STREAM_RETRY_MS = 500, /* after a full disk */
};

struct keeper;
struct attempt;

/* A pending response, dropped if the peer disconnects. */
struct waiter {
    struct peer *peer; /* NULL: unused */
    uint64_t id;
};

struct tap {                 /* copies a stream to an attached client */
    struct loop_source pipe; /* to the attached client, in pump.loop */
    int64_t seen;            /* bytes at the FIFO's head already sent to the client */
};

struct stream {
    struct loop_source source; /* the FIFO's read end */
    struct tap tap;
    struct attempt *owner;
    unsigned number;       /* enum log_stream */
    struct list queue;     /* in pump.ready or pump.waiting, or in none: idle */
    struct ratelimit rate; /* its unit is the time of one byte at STREAM_RATE */
    int64_t wait_until_ms;
    bool stalled; /* the disk is full, and this was logged */
};

enum attempt_state {
    ATTEMPT_UNSET,
    ATTEMPT_STARTING, /* cloned, perhaps before its exec */
    ATTEMPT_RUNNING,
    ATTEMPT_ENDED,
    ATTEMPT__COUNT,
};

struct terminal {
    struct loop_source master; /* in pump.loop */
    int fifo;                  /* out[0]'s write end */
    bool
        asked; /* the master was requested from the anchor; the log stays open until the response */
};

struct start_failure {
    int error; /* positive errno */
    char phase[32];
    char text[ERR_TEXT_MAX];
    pid_t resumed; /* nonzero: not a failure, but the restored pid */
};

struct attempt { /* one run of a task's container */
    struct list in_task, in_pid, in_awaiting;
    struct task *task;
    int state;
    struct record_start start;
    struct loop_source pidfd;
    struct loop_source status; /* container_process.status_fd */
    int pidfd_awaiting;        /* ended, but its exit record is not there yet */
    int64_t awaiting_since_ms;
    struct waiter starter;         /* the pending START request */
    struct start_failure *failure; /* its start failed */
    bool let_go;                   /* this keeper sent the go byte */
    bool exit_known, never_ran;
    int32_t wait_status;
    int64_t ended_unix_ns;
    struct stream out[2];
    struct terminal terminal; /* RECORD_START_TTY */
    struct loop_garbage garbage;
};

struct task {
    char id[RECORD_TASK_MAX];
    struct keeper *keeper;
    struct list attempts;                            /* oldest first */
    bool closed;                                     /* it must not be started again */
    struct waiter closers[KEEPER_CLOSE_WAITERS_MAX]; /* pending CLOSE requests */
    struct sink sink;
    bool log_writer_open;
    struct loop_garbage garbage;
};

struct peer { /* a connected agent */
    struct list node;
    struct keeper *keeper;
    struct loop_source source;
    struct outq out;
    struct list execs;
    struct loop_garbage garbage;
};

struct exec {
    struct list in_peer;
    struct fair_share place; /* in the keeper's execs */
    pid_t sandbox;           /* the container's init */
    struct keeper *keeper;
    struct peer *peer; /* NULL: gone, the process was killed */
    uint64_t id;
    struct container_process process;
    int signal; /* pending until the workload starts */
    bool started, detached, killed, ended;
    int wait_status;          /* when it has ended */
    struct loop_source relay; /* a pidfd, until it is reaped */
    pid_t relay_pid;
    int relay_over; /* eventfd that tells the relay to finish; -1: none, or already signalled */
    struct loop_source pidfd, status;
    int master; /* with tty, for RESIZE */
    struct loop_garbage garbage;
};

struct pump { /* moves container output to the log files */
    struct list ready, waiting;
    struct loop loop;           /* all FIFOs */
    struct loop_source streams; /* that loop's epoll, in the keeper's own loop */
    int64_t listen_ms;          /* FIFO polling is paused until then; 0: not paused */
};

struct hold { /* connection to the descriptor store (fdstore.h) */
    struct loop_source listener, anchor;
    struct outq out;
    bool farewell; /* the anchor exited deliberately; do not restart it */
    bool synced;   /* the anchor has recorded earlier exits */
    int64_t next_try_ms;
    int64_t hung_ms; /* deadline for a running anchor to connect */
    pid_t child;     /* an anchor that we started */
    struct loop_source child_pidfd;
    struct loop_source names_listener,
        names_comes;               /* names.sock, and its connection not yet read */
    struct loop_source names;      /* connection that holds the agent's DNS sockets; never read */
    struct loop_source names_late; /* timeout for an agent to claim them */
};

struct keeper {
    struct paths paths;
    char **argv;        /* how to start a keeper */
    char **anchor_argv; /* how to start an anchor; NULL when systemd does */
    int lock;           /* RUN/keeper.lock */
    int upgrade;        /* the executable to exec when idle, or -1 */
    struct loop loop;
    struct loop_source signals, listener;
    struct loop_source children; /* SIGCHLD */
    int64_t strays_ms;           /* next scan for unknown children; INT64_MAX: on SIGCHLD */
    struct records records;
    uint64_t exits_read; /* offset in RUN/exits */
    size_t stale;        /* records on disk of what is not in the tables any more */
    struct map tasks;
    struct list by_pid[KEEPER_PID_BUCKETS];
    struct list awaiting; /* exited attempts without an exit record yet */
    struct list peers;
    struct list execs[2]; /* those of clients; those of health checks and hooks */
    size_t n_execs, n_taps;
    struct pump pump;
    struct hold hold;
    struct lease *lease;    /* opened lazily */
    bool leased;            /* leased containers may be running */
    int64_t leased_look_ms; /* next check for leased containers */
    struct list lease_watchdogs;
    struct budget budget;
    uint64_t nofile_soft, nofile_hard; /* original limits, for containers */
    int64_t now_ms;                    /* CLOCK_MONOTONIC, once a turn */
    bool serves;                       /* accepting agent connections */
    bool stop;
    char *heap; /* start of the heap, for keeper__hide_memory */
    char packet[LIMIT_PACKET_BYTES];
};

/* keeper.c: the process. */
struct keeper_config {
    const char *state, *run; /* NULL: environment, defaults */
    char **argv, **anchor_argv;
};
must_use int keeper_main(const struct keeper_config *cfg);

/* table.c: tasks and attempts, no I/O but closing what they own. */
struct task *keeper__task_find(const struct keeper *k, const char *id);
struct task *keeper__task_get(struct keeper *k,
                              const char *id);            /* made when missing; NULL = no memory */
void keeper__task_drop(struct keeper *k, struct task *t); /* T must have no running attempt */
struct attempt *keeper__attempt_new(struct task *t, const struct record_start *start);
void keeper__attempt_set_pid(struct keeper *k, struct attempt *a, pid_t pid, uint64_t start_ticks);
void keeper__attempt_drop(struct keeper *k, struct attempt *a); /* ended, or never cloned */
struct attempt *keeper__attempt_find(const struct task *t, uint64_t boot, uint32_t attempt);
struct attempt *keeper__attempt_newest(const struct task *t);
struct attempt *keeper__attempt_living(const struct task *t); /* NULL = none */
/* Iterates over the attempts of all tasks, from a zeroed cursor. The current attempt must not be removed. */
struct attempt_cursor {
    size_t task;
    struct list *head, *at;
};
struct attempt *keeper__attempt_next(const struct keeper *k, struct attempt_cursor *c);
struct attempt *keeper__attempt_of_exit(struct keeper *k, const struct record_exit *r);
void keeper__attempt_move(struct attempt *a, enum attempt_state to);
void keeper__attempt_prune(struct keeper *k, struct task *t); /* keeps KEEPER_ENDED_KEPT */
bool keeper__pid_lives(struct keeper *k, pid_t pid); /* true if a running attempt has PID */
bool keeper__all_exited(const struct keeper *k);
/* "TASK-BOOT.ATTEMPT", the name of cgroup, FIFOs, links. */
enum { ATTEMPT_NAME_MAX = RECORD_TASK_MAX + 36, FIFO_NAME_MAX = ATTEMPT_NAME_MAX + 8 };
const char *keeper__attempt_name(const struct attempt *a, char buf[static ATTEMPT_NAME_MAX]);
void keeper__compact(struct keeper *k); /* rewrites the record files if enough is stale */

/* keeper.c: sets whether forks inherit the tables and heap. Repeat before each clone, as the heap grows. */
void keeper__hide_memory(struct keeper *k, bool hidden);

/* start.c, stop.c, response.c, exec.c: the requests. */
void keeper__start(struct keeper *k, struct peer *p, Orlop__KeeperRequest *req, const int *fds,
                   size_t n_fds);
void keeper__close(struct keeper *k, struct peer *p, const Orlop__KeeperRequest *req);
void keeper__signal(struct keeper *k, struct peer *p, const Orlop__KeeperRequest *req);
void keeper__forget(struct keeper *k, struct peer *p, const Orlop__KeeperRequest *req);
void keeper__list(struct keeper *k, struct peer *p, uint64_t id);
void keeper__shutdown(struct keeper *k, struct peer *p, uint64_t id);
void keeper__exec(struct keeper *k, struct peer *p, const Orlop__KeeperRequest *req, const int *fds,
                  size_t n_fds);
void keeper__exec_signal(struct peer *p, const Orlop__KeeperRequest *req);
void keeper__resize(struct peer *p, const Orlop__KeeperRequest *req);
void keeper__execs_abandon(struct peer *p); /* the peer is gone */

/* start.c: read the child's report, if it is there, and answer the starter. */
void keeper__start_resolve(struct keeper *k, struct attempt *a);
void keeper__answer_starter(struct attempt *a); /* responds to the pending START */
void keeper__lose_starter(struct attempt *a);   /* its peer disconnected; aborts a restore */
/* What container.h's status_fd says: 1 = a failure in *ret, 0 = the end (exec'ed), -EAGAIN =
 * nothing yet. */
must_use int keeper__read_report(int status_fd, struct start_failure *ret);

/* stop.c: the ends of attempts. */
void keeper__watch(struct keeper *k, struct attempt *a, int pidfd); /* adopts FD from the anchor */
void keeper__attempt_ended(struct keeper *k, struct attempt *a, const struct record_exit *how);
void keeper__kill(const struct attempt *a);
void keeper__check_relay(struct keeper *k, struct attempt *a); /* kills A if its relay died */
void keeper__end_unknown(struct keeper *k, struct attempt *a); /* records an unknown exit status */
void keeper__read_exits(struct keeper *k);
void keeper__await_record(struct keeper *k, struct attempt *a); /* waits for its exit record */
void keeper__await_turn(struct keeper *k); /* every AWAIT_TICK_MS while k->awaiting is not empty */
enum { AWAIT_TICK_MS = 10 };

/* response.c */
void keeper__entry(const struct attempt *a, Orlop__SandboxEntry *ret); /* borrows A's strings */
void keeper__send(struct peer *p, Orlop__KeeperMessage *m, int fd);
void keeper__send_done(struct peer *p, uint64_t id);
void keeper__send_failed(struct peer *p, uint64_t id, int error, const char *phase,
                         const char *text);
void keeper__send_all(struct keeper *k, Orlop__KeeperMessage *m);

/* peer.c */
must_use int keeper__listen(struct keeper *k, struct err *err); /* connections queue up */
void keeper__serve(struct keeper *k);                           /* starts accepting them */
void keeper__peer_close(struct peer *p);

/* log_pump.c: FIFO -> log file. */
must_use int keeper__pump_init(struct keeper *k);
must_use int keeper__streams_open(struct keeper *k, struct attempt *a, struct err *err);
must_use int keeper__streams_make(struct keeper *k, struct attempt *a,
                                  struct err *err); /* the FIFOs */
must_use int keeper__stdin_make(struct keeper *k, struct attempt *a, struct err *err);
const char *keeper__fifo_name(const struct stream *s, char buf[static FIFO_NAME_MAX]);
const char *keeper__fifo_path(const struct keeper *k, const struct stream *s,
                              char buf[static PATHS_FULL_MAX]);
const char *keeper__stdin_path(const struct keeper *k, const struct attempt *a,
                               char buf[static PATHS_FULL_MAX]); /* with stdin_open */
void keeper__stream_wake(struct keeper *k, struct stream *s);    /* it may have bytes */
void keeper__pump_turn(struct keeper *k);
int64_t keeper__pump_deadline_ms(const struct keeper *k); /* 0 = at once, INT64_MAX = none */
/* Has its relay (relay.h) still got a FIFO or the terminal open? */
bool keeper__relay_writes(const struct attempt *a);
/* Drains and closes an exited attempt's streams; deferred if the disk is full. */
void keeper__streams_finish(struct keeper *k, struct attempt *a);
void keeper__streams_close(struct keeper *k, struct attempt *a);
void keeper__pump_end(struct keeper *k); /* at shutdown; drops unwritable output */
must_use int keeper__fifo_mount(const struct paths *p, struct err *err);
void keeper__fifo_unmount(const struct paths *p);

/* attach.c: attach. FDS are borrowed pipes for stdout and stderr; -1 = none. */
must_use int keeper__attach_pipes_open(struct keeper *k, struct attempt *a, const int fds[static 2],
                                       struct err *err);
must_use int keeper__attach_pipes_from_spec(struct keeper *k, struct attempt *a,
                                            const Orlop__SandboxSpec *s, const int *fds,
                                            struct err *err);
void keeper__attach(struct keeper *k, struct peer *p, const Orlop__KeeperRequest *req,
                    const int *fds);
/* Copies to S's tap and returns the bytes that may now be logged; 0 if the tap is full. */
int64_t keeper__attach_tee_output(struct stream *s);
void keeper__attach_note_logged(struct stream *s, int64_t n); /* N bytes were moved to the log */
void keeper__attach_pipe_close(struct stream *s);

/* terminal.c: bytes of a terminal -> FIFO. */
must_use int keeper__terminal_open(struct keeper *k, struct attempt *a, int master,
                                   struct err *err); /* always takes ownership of MASTER */
void keeper__terminal_read(struct attempt *a);       /* as much as the FIFO takes */
void keeper__terminal_close(struct keeper *k, struct attempt *a);
void keeper__terminal_given(struct keeper *k, const char *name,
                            int fd);               /* adopts FD from the anchor */
void keeper__terminals_answered(struct keeper *k); /* the anchor has returned all its terminals */

/* fdstore.c: the anchor holds the FIFOs, terminals and the pidfd too. */
must_use int keeper__hold_listen(struct keeper *k, struct err *err);
void keeper__hold_stream(struct keeper *k, struct stream *s);
void keeper__hold_drop(struct keeper *k, struct stream *s);
const char *keeper__terminal_name(const struct attempt *a, char buf[static FIFO_NAME_MAX]);
void keeper__hold_terminal(struct keeper *k, struct attempt *a); /* or asks for it */
void keeper__hold_drop_terminal(struct keeper *k, struct attempt *a);
void keeper__hold_process(struct keeper *k, struct attempt *a, int pidfd);
void keeper__hold_drop_process(struct keeper *k, struct attempt *a);
void keeper__hold_turn(struct keeper *k); /* no anchor: start one */

/* recover.c */
must_use int keeper__recover(struct keeper *k, struct err *err);

/* lease_watchdog.c. keeper__ensure_lease_watchdog ensures that the watchdog for EXTRA_MS runs. RET_INIT is a borrowed pidfd
 * of the init of its PID namespace. -EBUSY: the lease has expired. */
must_use int keeper__ensure_lease_watchdog(struct keeper *k, uint32_t extra_ms, int *ret_init,
                                           struct err *err);
void keeper__lease_recover(struct keeper *k);
void keeper__enforce_lease(struct keeper *k);
int64_t keeper__lease_deadline_ms(const struct keeper *k); /* INT64_MAX = none */

/* orphans.c */
must_use int keeper__orphans_init(struct keeper *k);
void keeper__reap_orphans_if_due(struct keeper *k);

/* upgrade.c */
void keeper__upgrade_turn(struct keeper *k);

#endif
