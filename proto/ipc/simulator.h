// SPDX-License-Identifier: Apache-2.0
/* Interface that decouples `orlop sim` from the planner in the same process. Single-threaded. Errors are described
 * in WHY. After a failed step, a simulation can only be closed. */
#ifndef ORLOP_PROTO_IPC_SIMULATOR_H
#define ORLOP_PROTO_IPC_SIMULATOR_H

#include "proto/codec/arena.h"
#include "sim.pb-c.h"

struct simulation;

struct simulator {
    /* BACKUP is the initial state, as an unencrypted `orlop backup`; NULL: a cluster without nodes. */
    int (*open)(const uint8_t *backup, size_t len, struct simulation **ret, struct err *why);
    /* May modify STEP. An empty step runs until the cluster converges. *RET points into A. */
    int (*step)(struct simulation *, Orlop__SimStep *step, struct arena *a, Orlop__SimOutcome *ret,
                struct err *why);
    /* Returns the current placement. *RET points into A, and into the simulation until its next step. */
    int (*cluster)(const struct simulation *, struct arena *a, Orlop__SimCluster *ret);
    void (*close)(struct simulation *); /* NULL allowed */
};

#endif
