// SPDX-License-Identifier: Apache-2.0
/* Presents an RPC stream as a blocking pipe to a dedicated thread. Pool threads could deadlock between two nodes.
 * Everything except RUN runs on the event loop. It buffers two windows of input and two chunks of output. A transfer
 * holds a store and a slot, so it fails after stalling for STREAM_PIPE_STALL_S or staying below
 * STREAM_PIPE_LEAST_BYTES_A_SECOND. */
#ifndef ORLOP_AGENT_SNAPSHOT_STREAM_PIPE_H
#define ORLOP_AGENT_SNAPSHOT_STREAM_PIPE_H

#include "proto/bus/bus.h"
#include "runtime/snapshot/pack.h"

enum { STREAM_PIPE_STALL_S = 300, STREAM_PIPE_LEAST_BYTES_A_SECOND = 16 << 10 };

/* Returns the timeout left of PATIENCE_MS after transferring BYTES in WAITED_MS. */
int64_t stream_pipe_timeout_ms(int64_t patience_ms, int64_t waited_ms, size_t bytes);

struct stream_pipe;

struct stream_pipe_ops {
    int (*run)(void *ctx, struct snapstore_pipe pipe, const atomic_bool *cancel, struct err *err);
    /* Called once, asynchronously, after the stream is closed with ERR and the pipe is freed. */
    void (*over)(void *ctx, const struct err *err);
};

/* Takes ownership of S on success. The timeout allows the peer to sync N_TREES trees. */
must_use int stream_pipe_start(uv_loop_t *loop, struct bus_stream *s, size_t n_trees,
                               const struct stream_pipe_ops *ops, void *ctx,
                               struct stream_pipe **ret);
void stream_pipe_cancel(struct stream_pipe *c, int code,
                        const char *text); /* `over` is still called */

#endif
