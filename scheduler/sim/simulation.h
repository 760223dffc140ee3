// SPDX-License-Identifier: Apache-2.0
/* Runs the planner on a simulated cluster, for `orlop sim`. Ordinary log entries change a private state. Nodes act
 * instantly, and every container becomes ready (plan/predict.h). No I/O or clock; not thread-safe. */
#ifndef ORLOP_SCHEDULER_SIM_SIMULATION_H
#define ORLOP_SCHEDULER_SIM_SIMULATION_H

#include "proto/ipc/simulator.h"
#include "scheduler/state/state.h"

struct simulation {
    struct state state;
    int64_t now_ms, step_ms; /* step: when this one began */
    uint64_t requests;
    uint32_t next_node;
    struct map open;        /* apps that may have pending work or problems */
    Orlop__SimOutcome *out; /* of the current step */
    bool moved;             /* progress was made */
    int error;              /* -ENOMEM of the observer */
};

/* simulation.c */

/* Applies one entry as its own batch. */
must_use int sim__apply_entry(struct simulation *m, Orlop__Entry__WhatCase what, void *body,
                              struct err *why);
/* Applies a client's write after the usual admission checks. ID points to REQUEST's ID field. */
must_use int sim__admit_and_apply_request(struct simulation *m, Orlop__Entry__WhatCase what,
                                          ProtobufCMessage *request, Orlop__RequestId **id,
                                          struct err *why);
/* SNAPSHOT is NULL for an empty cluster. Call sim__end even after a failure. */
must_use int sim__begin(struct simulation *m, const ProtobufCBinaryData *snapshot, struct err *why);
void sim__end(struct simulation *m);
/* Marks all apps for planning. */
void sim__queue_all_apps(struct simulation *m);
/* Plans until there is no more progress. */
must_use int sim__settle(struct simulation *m);

/* steps.c */
must_use int sim__step(struct simulation *m, Orlop__SimStep *step, struct arena *a,
                       struct err *why);

/* outcome.c */

/* Writes totals and problems to m->out. */
must_use int sim__summarize_outcome(struct simulation *m, struct arena *a);
bool sim__has_trouble(const struct simulation *m, const struct app *app);
must_use int sim__describe_cluster(const struct simulation *m, struct arena *a,
                                   Orlop__SimCluster *ret);

#endif
