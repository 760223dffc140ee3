// SPDX-License-Identifier: Apache-2.0
/* proto/tunnel.h - a TCP socket joined to a stream of PORT_FORWARD: the same at the client and at the node.
 *
 * Role     the socket is read only while the stream has credit, and credit is given back when the socket has taken the bytes.
 *          Each direction ends by itself; a connection that breaks is reset at the other end, behind what it has sent.
 * Thread   [loop]
 * Owns     the socket. It frees itself after OVER.
 * Limits   TUNNEL_PIECE a message; BUS_WINDOW waits for the socket.
 */
#ifndef ORLOP_PROTO_TUNNEL_H
#define ORLOP_PROTO_TUNNEL_H

#include "proto/bus/bus.h"

enum { TUNNEL_PIECE = 64 << 10 };

struct tunnel;

/* Once, never inside a call. ERR: how the stream has ended. */
typedef void (*tunnel_over)(void *ctx, const struct err *err);

/* TAKES FD, which is connected, and the ops of STREAM. NULL: no memory, and nothing is taken. */
struct tunnel *tunnel_new(uv_loop_t *loop, int fd, struct bus_stream *stream, tunnel_over over,
                          void *ctx);
/* Without waiting for anybody. OVER follows. */
void tunnel_abort(struct tunnel *t);

/* Closes *FD so that its peer is told of a failure, not of an end. */
void tunnel_reset_socket(int *fd);

#endif
