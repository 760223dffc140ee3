// SPDX-License-Identifier: Apache-2.0
/* runtime/guest/run.h - one process of the workload's, and its streams.
 *
 *     STARTING --exec'ed--> RUNNING --reaped, and all its output sent--> NONE (`ended`)
 *        \--a phase of its start failed, or it was killed--> NONE (`failed`)
 *
 * Thread   [guest]
 */
#ifndef ORLOP_GUEST_RUN_H
#define ORLOP_GUEST_RUN_H

#include <poll.h>

#include "proto/guest/frame.h"
#include "proto/guest/session.h"
#include "runtime/container/container.h"

enum run_state { RUN_NONE, RUN_STARTING, RUN_RUNNING };
enum { RUN_POLLS = 5 };

struct run {
    enum run_state state;
    uint64_t number;
    struct container_process process;
    int input;         /* -1: closed. With a terminal its master, as output[0] */
    int output[2];     /* stdout, stderr; -1: closed */
    struct buf unread; /* input that it has not taken yet */
    bool input_ends;   /* behind it */
    uint32_t taken;    /* of it, since credit was last given */
    bool terminal, reaped;
    int wait_status;
};

struct run_line { /* to the host */
    struct guest_channel channel;
    struct guest_session session;
};

/* TAKES the descriptors and P's. MASTER -1: no terminal. */
void run_begin(struct run *r, uint64_t number, const struct container_process *p, int master,
               int input, const int output[static 2]);
void run_drop(struct run *r); /* whatever it does */

/* M passes the session and is sent, soon. */
must_use int run_say(struct run_line *l, const Orlop__GuestUp *m);
must_use int run_say_failed(struct run_line *l, uint64_t number, int error, const char *phase,
                            const char *text);

/* To another host, whose session begins now: it runs. */
must_use int run_resume(struct run *r, struct run_line *l);

must_use int run_take_input(struct run *r, const void *data, size_t n);
void run_signal(struct run *r, int signal);
void run_resize(struct run *r, unsigned rows, unsigned cols);

/* All that can be done now without waiting. 1: it has ended and all its output is sent; run_say_ended is
 * what is left to do. */
must_use int run_turn(struct run *r, struct run_line *l);
must_use int run_say_ended(struct run *r, struct run_line *l, bool out_of_memory);
/* What to wait for; returns how many. */
size_t run_wants(const struct run *r, const struct run_line *l, struct pollfd p[static RUN_POLLS]);

#endif
