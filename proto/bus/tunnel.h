// SPDX-License-Identifier: Apache-2.0
/* Connects a TCP socket to a PORT_FORWARD stream, on both the client and the node, or a builder's Unix socket to
 * a BUILD_RUN stream.
 * The socket is read only while the stream has credit, and credit is returned once data is written. Half-close is
 * supported. A broken connection is reset at the other end after its data is delivered.
 * Runs on the event loop, owns the socket, and frees itself after OVER. Messages have up to TUNNEL_PIECE bytes; up
 * to BUS_WINDOW are buffered. */
#ifndef ORLOP_PROTO_BUS_TUNNEL_H
#define ORLOP_PROTO_BUS_TUNNEL_H

#include "proto/bus/bus.h"

enum { TUNNEL_PIECE = 64 << 10 };

struct tunnel;

/* Called once, asynchronously. ERR is the stream's result. */
typedef void (*tunnel_over)(void *ctx, const struct err *err);

/* Takes over the connected FD and the callbacks of STREAM. NULL: out of memory, and nothing is taken. */
struct tunnel *tunnel_new(uv_loop_t *loop, int fd, struct bus_stream *stream, tunnel_over over,
                          void *ctx);
/* Adds the bytes that are read from the socket to *COUNTER, unless that is NULL. */
void tunnel_set_byte_counter(struct tunnel *t, uint64_t *counter);
/* Closes without flushing. OVER follows. */
void tunnel_abort(struct tunnel *t);

/* Closes *FD with a TCP reset. */
void tunnel_reset_socket(int *fd);

#endif
