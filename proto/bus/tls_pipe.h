// SPDX-License-Identifier: Apache-2.0
/* proto/bus/tls_pipe.h - a TLS connection that was made to us, whose plain side is another socket.
 *
 * Role     passes bytes on, and looks at none. Each direction ends by itself: Docker's clients close by half.
 * Thread   [loop]. No callback comes inside a call of this header.
 * Limits   one block a direction; TLS_PIPE_SHAKE_BYTES for the handshake. For how long, its owner says.
 */
#ifndef ORLOP_PROTO_BUS_TLS_PIPE_H
#define ORLOP_PROTO_BUS_TLS_PIPE_H

#include "tls.h"

enum { TLS_PIPE_SHAKE_BYTES = 32 << 10 };

struct tls_pipe;

struct tls_pipe_ops {
    /* The handshake is done: a non-blocking socket, which is taken; negative: WHO is not wanted. */
    int (*shaken)(void *ctx, const struct bus_peer *who);
    /* It is over: to be closed. */
    void (*over)(void *ctx);
};

/* TAKES FD, also where it fails. OPS is kept. NULL: no memory. */
struct tls_pipe *tls_pipe_new(uv_loop_t *loop, const struct tls_contexts *c, int fd,
                              const struct tls_pipe_ops *ops, void *ctx);
/* The inner socket was hung up, and the pipe is there only as the client does not read. */
bool tls_pipe_is_left(const struct tls_pipe *p);
/* Which of N handshakes, the oldest first, makes room: the oldest of the address that has most. Returns its CTX. */
void *tls_pipe_to_go(struct tls_pipe *const *pipes, size_t n);
void tls_pipe_close(struct tls_pipe *p); /* no callback follows */

#endif
