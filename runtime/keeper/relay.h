// SPDX-License-Identifier: Apache-2.0
/* runtime/keeper/relay.h - a process between a tenant's standard streams and the pipes that we and the agent use.
 *
 * Why      who reads or writes a pipe holds its lock, also while it waits for a page from a disk under --disk-rate, or for
 *          the processor. No call asks for that lock without waiting, and no signal ends the wait. So a tenant gets pipes
 *          that only its relay uses. That is outside of its cgroup, and copies: splice would hold both locks.
 * Life     it needs neither keeper nor anchor. If it is killed, its process gets SIGPIPE.
 * Thread   [keeper]; the relay is a copy of it without its tables and heap: no libc but plain calls.
 */
#ifndef ORLOP_KEEPER_RELAY_H
#define ORLOP_KEEPER_RELAY_H

#include <stdbool.h>
#include <sys/types.h>

#include "runtime/base/err.h"

/* By the number of the stream; -1: it is not relayed. */
struct relay {
    int far[3], near[3]; /* of a new pipe: the process's end, the relay's */
    int outer[3];        /* borrowed */
    int readers
        [2]; /* borrowed; of OUTER, kept until it is over: a FIFO without one takes nothing */
};
#define RELAY_NONE ((struct relay){{-1, -1, -1}, {-1, -1, -1}, {-1, -1, -1}, {-1, -1}})

must_use int relay_add(struct relay *r, int stream, struct err *err); /* FAR and NEAR */
/* Once OVER is readable it passes on what was written until then, and ends. The pid of our child; with SIBLING of our
 * parent's, so that who becomes us need not know it. */
must_use pid_t relay_start(const struct relay *r, int over, bool sibling, struct err *err);
void relay_close(struct relay *r); /* our descriptors of the new pipes */

#endif
