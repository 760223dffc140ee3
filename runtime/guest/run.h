// SPDX-License-Identifier: Apache-2.0
/* A process in the guest, or a connection to one of its ports, and its streams. It goes from STARTING to RUNNING at exec, and to NONE once it is reaped
 * and its output is sent (`ended`), or if its start fails (`failed`). */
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
    bool input_ends;   /* EOF follows the unread input */
    uint32_t taken;    /* input bytes consumed since the last credit */
    bool terminal, reaped;
    bool connection; /* INPUT and OUTPUT[0] are one socket. There is no process, so REAPED is set */
    int wait_status;
};

struct run_line { /* the control connection to the host */
    struct guest_channel channel;
    struct guest_session session;
};

/* TAKES the descriptors and P's. MASTER -1: no terminal. */
void run_begin(struct run *r, uint64_t number, const struct container_process *p, int master,
               int input, const int output[static 2]);
/* TAKES the connected SOCKET. The run ends when the peer has closed it, or at any signal. */
must_use int run_begin_connection(struct run *r, struct run_line *l, uint64_t number, int socket);
void run_kill_and_release(struct run *r); /* in any state */

/* Validates M against the session and queues it. */
must_use int run_queue_message_to_host(struct run_line *l, const Orlop__GuestUp *m);
must_use int run_send_failed(struct run_line *l, uint64_t number, int error, const char *phase,
                             const char *text);

/* Reports the process as running to a new host session. */
must_use int run_report_resumed(struct run *r, struct run_line *l);

must_use int run_queue_stdin(struct run *r, const void *data, size_t n);
void run_signal(struct run *r, int signal);
void run_resize(struct run *r, unsigned rows, unsigned cols);

/* Does all non-blocking work. Returns 1 once the process has exited and its output is sent; then call run_send_ended. */
must_use int run_pump_io_and_reap(struct run *r, struct run_line *l);
must_use int run_send_ended(struct run *r, struct run_line *l, bool out_of_memory);
/* Fills P for poll(2) and returns the count. */
size_t run_fill_pollfds(const struct run *r, const struct run_line *l,
                        struct pollfd p[static RUN_POLLS]);

#endif
