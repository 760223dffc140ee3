// SPDX-License-Identifier: Apache-2.0
/* proto/simulator.h - between `orlop sim` and the planner, which are in one process and do not know each other.
 *
 * Thread   one.
 * Errors   a sentence in WHY. After a step that has failed a simulation can only be closed.
 */
#ifndef ORLOP_PROTO_SIMULATOR_H
#define ORLOP_PROTO_SIMULATOR_H

#include "arena.h"
#include "sim.pb-c.h"

struct simulation;

struct simulator {
    /* BACKUP: the cluster that it begins with, as `orlop backup` writes it, not encrypted; NULL: one without nodes. */
    int (*open)(const uint8_t *backup, size_t len, struct simulation **ret, struct err *why);
    /* STEP may be changed. One that says nothing lets the cluster come to rest. What *RET points to is in A. */
    int (*step)(struct simulation *, Orlop__SimStep *step, struct arena *a, Orlop__SimOutcome *ret,
                struct err *why);
    /* Who is where. *RET points into A, and into the simulation until its next step. */
    int (*cluster)(const struct simulation *, struct arena *a, Orlop__SimCluster *ret);
    void (*close)(struct simulation *); /* NULL allowed */
};

#endif
