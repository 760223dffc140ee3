// SPDX-License-Identifier: Apache-2.0
/* scheduler/sim/simulation.h - the planner on a cluster that is not there: `orlop sim`.
 *
 * Role     a state of its own, changed by the entries that a scheduler would write. Its nodes do at once what they
 *          are told, and every container becomes ready (plan/foresee.h). No I/O, no clock.
 * Thread   one.
 */
#ifndef ORLOP_SCHEDULER_SIM_SIMULATION_H
#define ORLOP_SCHEDULER_SIM_SIMULATION_H

#include "proto/simulator.h"
#include "scheduler/state/state.h"

struct simulation {
    struct state state;
    int64_t now_ms, step_ms; /* step: when this one began */
    uint64_t requests;
    uint32_t next_node;
    struct map open;        /* names of the apps that may have something to do, or a trouble */
    Orlop__SimOutcome *out; /* of the step that is under way */
    bool moved;             /* something has got further */
    int error;              /* -ENOMEM of the observer */
};

/* simulation.c: entries, and all that follows from them. */

/* The entry WHAT with BODY, as a batch of its own. */
must_use int sim__apply(struct simulation *m, Orlop__Entry__WhatCase what, void *body,
                        struct err *why);
/* The same of a client's write, held to all that a scheduler asks before. *ID: its place for the request's number. */
must_use int sim__write(struct simulation *m, Orlop__Entry__WhatCase what,
                        ProtobufCMessage *request, Orlop__RequestId **id, struct err *why);
/* SNAPSHOT: NULL for an empty cluster. M is to be ended also after a failure. */
must_use int sim__begin(struct simulation *m, const ProtobufCBinaryData *snapshot, struct err *why);
void sim__end(struct simulation *m);
/* Something has changed that all apps may have to answer. */
void sim__open_all(struct simulation *m);
/* Until nothing gets further. */
must_use int sim__settle(struct simulation *m);

/* steps.c */
must_use int sim__step(struct simulation *m, Orlop__SimStep *step, struct arena *a,
                       struct err *why);

/* outcome.c */

/* Sums and troubles into m->out. */
must_use int sim__sum_up(struct simulation *m, struct arena *a);
bool sim__has_trouble(const struct simulation *m, const struct app *app);
must_use int sim__cluster(const struct simulation *m, struct arena *a, Orlop__SimCluster *ret);

#endif
