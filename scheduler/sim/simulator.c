// SPDX-License-Identifier: Apache-2.0
/* Implements proto/ipc/simulator.h. */
#include "simulator.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "scheduler/cluster/cluster.h"
#include "simulation.h"

static void close_simulation(struct simulation *m) {
    if (m) sim__end(m);
    mem_free(m);
}

static int open_simulation(const uint8_t *backup, size_t len, struct simulation **ret,
                           struct err *why) {
    ProtobufCBinaryData snapshot;
    int r = backup ? cluster_backup_parse(backup, len, &snapshot, why) : 0;
    if (r < 0) return r;
    struct simulation *m = mem_alloc(sizeof *m);
    r = m ? sim__begin(m, backup ? &snapshot : NULL, why) : -ENOMEM;
    if (r == 0) *ret = m;
    if (r < 0) close_simulation(m);
    return r == -ENOMEM ? err_set(why, r, "cannot start the simulation") : r;
}

static int run_step(struct simulation *m, Orlop__SimStep *what, struct arena *a,
                    Orlop__SimOutcome *ret, struct err *why) {
    orlop__sim_outcome__init(ret);
    m->out = ret;
    m->now_ms += STATE_COOLDOWN_MS + 1; /* makes addresses freed by the last step reusable */
    m->step_ms = m->now_ms;
    int r = sim__step(m, what, a, why);
    if (!r) r = sim__settle(m);
    if (!r) r = sim__summarize_outcome(m, a);
    return r == -ENOMEM ? err_set(why, r, "simulate") : r;
}

const struct simulator scheduler_simulator = {open_simulation, run_step, sim__describe_cluster,
                                              close_simulation};
