// SPDX-License-Identifier: Apache-2.0
/* The guest's single-threaded control server. It reads GuestDown, sends GuestUp, and relays streams with
 * credit-based flow control. The caller's guest_ops create the workload.
 * Limits: GUEST_PROCESSES_MAX processes, each with GUEST_CREDIT_MAX bytes of unread input. */
#ifndef ORLOP_GUEST_SERVE_H
#define ORLOP_GUEST_SERVE_H

#include "guest.pb-c.h"
#include "runtime/container/container.h"

struct arena;

struct guest_workload {
    struct container_process process;
    int filter; /* its seccomp program, for execs; -1 = none */
    int input;  /* write end of stdin; -1: none, or a terminal */
    const char *cgroup_parent, *cgroup;
    const char *daemon_socket; /* the path behind SANDBOX_DAEMON_PORT; NULL: this is no sandbox */
};

struct guest_ops {
    /* Starts the workload with its output on FIFO. Allocations in A live as long as S. Sets *PHASE on failure. */
    int (*start)(const Orlop__GuestStart *s, struct arena *a, const char *const fifo[static 2],
                 struct guest_workload *ret, const char **phase, struct err *err);
    int (*renew)(const Orlop__GuestRenew *r, struct err *err);
    void (*ended)(void);         /* called before the workload's exit is reported */
    bool (*lost)(int channel);   /* after a disconnect: true if a new peer connected */
    const char *folder;          /* for the FIFOs */
    bool (*freeze)(bool frozen); /* the workload and its execs; false: it cannot be done */
    /* Reconfigures the frozen workload of a restored VM according to S. */
    int (*resume)(const Orlop__GuestStart *s, int pidfd, struct err *err);
};

/* Serves until the workload's exit is reported (0), the host disconnects (-EPIPE) or a protocol error occurs.
 * CHANNEL is non-blocking and borrowed. */
must_use int guest_serve(int channel, const struct guest_ops *ops, struct err *err);

#endif
