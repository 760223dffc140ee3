// SPDX-License-Identifier: Apache-2.0
/* Session state shared by exec, attach and copy. */
#ifndef ORLOP_AGENT_EXEC_INTERNAL_H
#define ORLOP_AGENT_EXEC_INTERNAL_H

#include <sys/ioctl.h>

#include "agent/exec/exec.h"
#include "proto/base/buf.h"
#include "proto/base/list.h"
#include "proto/model/fair_share.h"

enum {
    READ_BYTES = 32 * 1024,
    INPUT_MAX = BUS_WINDOW + BUS_FRAME_MAX,
    WINDOW_SIDE_MAX = 65535,
};

enum session_state { EXEC_STARTING, EXEC_RUNNING, EXEC_DRAINING, EXEC_OVER };

struct channel { /* the agent's end of one stdio stream */
    struct session *session;
    int fd; /* -1: closed, or never there */
    uv_poll_t poll;
    bool polling;
    bool open_handle;
};

enum { IN, OUT, ERR, CHANNELS };

struct session {
    struct fair_share place; /* in its execs' sessions */
    struct execs *execs;
    struct bus_stream *stream; /* NULL: closed */
    int state;
    bool tty;
    bool detached; /* the session ends when the process has started */
    int32_t pid;
    char *attached;                    /* task ID for an attach; NULL for an exec */
    bool takes_input;                  /* attach: the client sends stdin */
    uint64_t losses;                   /* attached: klink_losses() when the keeper got its pipes */
    uint64_t id;                       /* keeper request ID; 0: none */
    struct channel channels[CHANNELS]; /* tty: OUT is the master, for both directions */
    int master;                        /* a terminal: a borrowed fd of a channel */
    struct winsize window;             /* the last size that the client sent */
    bool window_pending;               /* it arrived before the terminal */
    struct buf input;                  /* not yet written to the process */
    size_t owed;                       /* flow-control credit to return once it is */
    bool eof;                          /* the client sends no more input */
    uint8_t *packed;                   /* output waiting for credit */
    size_t packed_len;
    int32_t wait_status;
    bool exit_told; /* the exit code was sent */
    size_t handles;
};

struct execs {
    uv_loop_t *loop;
    struct klink *klink;
    const struct execs_ops *ops;
    void *ctx;
    struct list sessions;
    struct list copies; /* struct fair_share */
    bool closing;
    uint8_t read[READ_BYTES];
};

/* io.c */
extern const struct bus_stream_ops session__stream_ops;
must_use int channel__watch(struct channel *c);
/* Updates the polled events to match the session's state. */
void session__want(struct session *x);
/* Closes the session. The stream must already be ended or failed. */
void session__over(struct session *x);
void session__fail(struct session *x, int code, const char *text);
must_use int session__send(struct session *x, const Orlop__ExecOutput *m);
void session__write(struct session *x);
void session__apply_window(struct session *x);
/* Sends the remaining output, then the exit code. */
void session__drain(struct session *x);
/* Call when one of X's libuv handles has closed. */
void session__released(struct session *x);

/* exec.c */
/* Fails S and returns NULL when out of memory or at the session limit. */
struct session *session__new(struct execs *e, struct bus_stream *s, const char *task, bool tty);
/* Reports the start to the client and writes any buffered input. */
void session__report_started(struct session *x);
/* attach.c */
void attach__signal(struct session *x, int signal);
/* Call once all output is sent. */
void attach__confirm_and_end(struct session *x);

struct pipes { /* the process's ends */
    int fds[3];
};
void pipes__close(struct pipes *p);
must_use int pipes__make(struct session *x, bool stdin_open, struct pipes *p);
/* Starts the process E for session X. SECCOMP is borrowed, or -1. */
must_use int exec__send_keeper_request(struct session *x, Orlop__KeeperExec *e,
                                       const struct pipes *p, int seccomp);

#endif
