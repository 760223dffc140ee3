// SPDX-License-Identifier: Apache-2.0
/* runtime/guest/serve.h - the workload and its execs, at the end of a channel.
 *
 * Role     takes GuestDown, answers GuestUp, moves streams within their credit. How a workload comes to be
 *          is its caller's: in a machine start.h, in a test a container of the host.
 * Thread   [guest]: one thread; containers' launchers beside it (runtime/container/launcher.h).
 * Limits   GUEST_PROCESSES_MAX; of each, GUEST_CREDIT_MAX bytes of input that it has not taken.
 * See      run.h: one process
 */
#ifndef ORLOP_GUEST_SERVE_H
#define ORLOP_GUEST_SERVE_H

#include "guest.pb-c.h"
#include "runtime/container/container.h"

struct arena;

struct guest_workload {
    struct container_process process;
    int filter; /* its seccomp program, for execs; -1 = none */
    int input;  /* what writes to its standard input; -1 = nobody does, or its terminal */
    const char *cgroup_parent, *cgroup;
};

struct guest_ops {
    /* FIFO: where its output goes. What is allocated in A lives as long as S. *PHASE is where it failed. */
    int (*start)(const Orlop__GuestStart *s, struct arena *a, const char *const fifo[static 2],
                 struct guest_workload *ret, const char **phase, struct err *err);
    int (*renew)(const Orlop__GuestRenew *r, struct err *err);
    void (*ended)(void);         /* the workload has, and nobody was told yet */
    bool (*lost)(int channel);   /* the peer has gone: is there another one? */
    const char *folder;          /* for the FIFOs */
    bool (*freeze)(bool frozen); /* the workload and its execs; false: it cannot be done */
    /* The workload, which is frozen, is in a machine that was saved, and is now as S says. */
    int (*resume)(const Orlop__GuestStart *s, int pidfd, struct err *err);
};

/* Until the workload's end was told (0), or there is nobody to tell (-EPIPE), or the peer does not keep to
 * the protocol. CHANNEL is non-blocking and stays the caller's. */
must_use int guest_serve(int channel, const struct guest_ops *ops, struct err *err);

#endif
