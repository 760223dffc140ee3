// SPDX-License-Identifier: Apache-2.0
/* runtime/keeper/relay.h - a process between a tenant's standard streams and those that we and the agent use.
 *
 * Why      who reads or writes a pipe holds its lock, also while it waits for a page from a disk under --disk-rate, or for
 *          the processor. No call asks for that lock without waiting, and no signal ends the wait. So a tenant gets pipes
 *          that only its relay uses. That is outside of its cgroup, and copies: splice would hold both locks.
 *          A terminal has such locks too, for its size and its end. So the relay has the master, and we that of a second one.
 * Life     it needs neither keeper nor anchor. If it is killed, its process gets SIGPIPE or SIGHUP. That of a sandbox
 *          keeps its output open until the sandbox has ended: so the keeper sees that it is gone, and kills the sandbox (stop.c).
 * Thread   [keeper]; the relay is a copy of it without its tables and heap: no libc but plain calls.
 */
#ifndef ORLOP_KEEPER_RELAY_H
#define ORLOP_KEEPER_RELAY_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "runtime/base/err.h"

/* By the number of the stream; -1: it is not relayed. */
struct relay {
    int far[3], near[3]; /* of a new pipe: the process's end, the relay's */
    int outer[3];        /* borrowed */
    int readers[2];      /* of OUTER, borrowed: a FIFO without one takes nothing */
    int master, slave;   /* of the second terminal */
    int gate;  /* until we close it the relay closes nothing: the last to close may have to wait */
    int input; /* O_PATH, of NEAR[0] */
};
#define RELAY_NONE                                                                                 \
    ((struct relay){{-1, -1, -1}, {-1, -1, -1}, {-1, -1, -1}, {-1, -1}, -1, -1, -1, -1})

/* Ends it without passing anything on. After SIGKILL unread input would stay in the memory of the node. */
#define RELAY_LEAVE SIGUSR2

static inline bool relay_is_wanted(const struct relay *r) {
    return r->near[0] >= 0 || r->near[1] >= 0 || r->near[2] >= 0;
}

must_use int relay_add(struct relay *r, int stream, struct err *err); /* FAR and NEAR */
must_use int relay_add_terminal(struct relay *r, uint32_t rows, uint32_t cols, struct err *err);
/* If it has one: R takes *MASTER, the process's, and gives its own for it. */
void relay_swap_terminal(struct relay *r, int *master);
/* Once OVER is readable it passes on what was written until then, and ends. The pid of our child; with SIBLING of our
 * parent's, so that who becomes us need not know it. */
must_use pid_t relay_start(struct relay *r, int over, bool sibling, struct err *err);
void relay_close(struct relay *r); /* all of ours that is not borrowed */

#endif
