// SPDX-License-Identifier: Apache-2.0
/* Starts, stops and exchanges messages with Orlop's helper programs, such as orlop-fetch. ARGV[0] is the program's
 * name. Thread-safe, except that a watch belongs to the thread of its loop. */
#ifndef ORLOP_PROTO_PLATFORM_HELPER_H
#define ORLOP_PROTO_PLATFORM_HELPER_H

#include "proto/platform/program.h"

enum { HELPER_CONTROL = 3 }; /* the helper's end of the control channel */

struct helper {
    pid_t pid;   /* 0: not started */
    int control; /* SOCK_SEQPACKET; readable on a message or exit */
};

/* Finds and starts the program with FDS and no control channel. The caller reaps *RET. */
must_use int helper_spawn(const char *const argv[], const struct program_fd *fds, size_t n,
                          pid_t *ret, struct err *err);
/* The same with a control channel, and with IN (borrowed; -1: ours) as standard input. Always initializes H. */
must_use int helper_start(struct helper *h, const char *const argv[], int in, struct err *err);
/* Closes the channel, sends SIG (0: none) and returns program_wait's result. Does nothing if H is not started. */
int helper_stop(struct helper *h, int sig);

/* For both ends of the channel; blocking. Sends one message with the borrowed FD (-1: none). */
must_use int helper_send(int control, const void *message, size_t n, int fd);
/* Receives a message and its descriptor (else -1). Returns N, 0 on disconnect, or -EPROTO for any other size. */
must_use int helper_recv(int control, void *message, size_t n, int *ret_fd);

struct uv_loop_s;
struct helper_watch;
typedef void helper_exit_fn(void *ctx, int wait_status);

/* Reaps the child PID when it exits, ends the watch and calls FN. FN and RET may be NULL. On failure the child has
 * been killed and reaped. */
int helper_watch(struct uv_loop_s *loop, pid_t pid, helper_exit_fn *fn, void *ctx,
                 struct helper_watch **ret);
/* Ends a watch early, without reaping the child. */
void helper_unwatch(struct helper_watch *w);

#endif
