// SPDX-License-Identifier: Apache-2.0
/* agent/snapshot/conduit.h - a thread that reads and writes a stream of the bus as if it were a pipe.
 *
 * Role     a thread of its own, not the pool's: it waits for another machine, whose work may wait for ours.
 * Thread   [loop], but for RUN.
 * Limits   a window of bytes that have come, and as many that are being read; two pieces that are to go. It gives up when
 *          the other end does nothing for CONDUIT_STALL_S, or stays below CONDUIT_LEAST_BYTES_A_SECOND: it has a store and a place.
 */
#ifndef ORLOP_AGENT_SNAPSHOT_CONDUIT_H
#define ORLOP_AGENT_SNAPSHOT_CONDUIT_H

#include "proto/bus/bus.h"
#include "runtime/snapshot/pack.h"

enum { CONDUIT_STALL_S = 300, CONDUIT_LEAST_BYTES_A_SECOND = 16 << 10 };

/* How long it will still wait, of PATIENCE_MS, after WAITED_MS have brought or taken BYTES. */
int64_t conduit_patience_ms(int64_t patience_ms, int64_t waited_ms, size_t bytes);

struct conduit;

struct conduit_ops {
    int (*run)(void *ctx, struct snapstore_pipe pipe, const atomic_bool *cancel, struct err *err);
    /* Once, later. The stream has been ended or failed, as ERR says, and the conduit is gone. */
    void (*over)(void *ctx, const struct err *err);
};

/* TAKES S, on success. The other end has time to make each of N_TREES durable. */
must_use int conduit_start(uv_loop_t *loop, struct bus_stream *s, size_t n_trees,
                           const struct conduit_ops *ops, void *ctx, struct conduit **ret);
void conduit_cancel(struct conduit *c, int code, const char *text); /* `over` comes soon */

#endif
