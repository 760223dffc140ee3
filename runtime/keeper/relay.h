// SPDX-License-Identifier: Apache-2.0
/* A process that copies a tenant's standard streams, isolating the keeper and agent from pipe and terminal locks. A
 * throttled container can hold those locks, and waiting for them is uninterruptible. The relay runs outside its
 * cgroup, avoids splice (which takes both locks), and gives the keeper a second terminal.
 * It outlives the keeper and anchor. If it dies, the workload gets SIGPIPE or SIGHUP, and the keeper sees the output
 * close and kills the container (stop.c). It is a fork without the keeper's heap, so it may make only plain system
 * calls. */
#ifndef ORLOP_KEEPER_RELAY_H
#define ORLOP_KEEPER_RELAY_H

#include <signal.h>
#include <stdint.h>
#include <sys/types.h>

#include "proto/base/err.h"

/* By the number of the stream; -1: it is not relayed. */
struct relay {
    int far[3], near[3]; /* of a new pipe: the process's end, the relay's */
    int outer[3];        /* the streams on the keeper's or agent's side; borrowed */
    int readers[2];      /* borrowed read ends of OUTER, without which FIFO writes fail */
    int master, slave;   /* of the second terminal */
    int gate;  /* the relay closes last, after this gate, because the last close can block */
    int input; /* O_PATH, of NEAR[0] */
};
#define RELAY_NONE                                                                                 \
    ((struct relay){{-1, -1, -1}, {-1, -1, -1}, {-1, -1, -1}, {-1, -1}, -1, -1, -1, -1})

/* Ends it without passing anything on. After SIGKILL unread input would stay in the memory of the node. */
#define RELAY_LEAVE SIGUSR2

static inline bool relay_is_wanted(const struct relay *r) {
    return r->near[0] >= 0 || r->near[1] >= 0 || r->near[2] >= 0;
}

must_use int relay_add_pipe(struct relay *r, int stream, struct err *err); /* FAR and NEAR */
must_use int relay_add_terminal(struct relay *r, uint32_t rows, uint32_t cols, struct err *err);
/* If R has a terminal, takes the process's *MASTER and replaces it with the relay's. */
void relay_interpose_on_pty_master(struct relay *r, int *master);
/* Starts the relay and returns its pid. It flushes and exits once OVER is readable. With SIBLING it is a child of
 * the caller's parent, so an upgraded keeper need not track it. */
must_use pid_t relay_start(struct relay *r, int over, bool sibling, struct err *err);
void relay_close(struct relay *r); /* all of ours that is not borrowed */

#endif
