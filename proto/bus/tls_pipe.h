// SPDX-License-Identifier: Apache-2.0
/* TLS termination proxy between an accepted connection and a plaintext socket. It supports half-close, which Docker
 * clients use. Runs on the event loop; no callback runs inside a call to this API.
 * It buffers one block per direction, and TLS_PIPE_SHAKE_BYTES for the handshake. The caller enforces timeouts. */
#ifndef ORLOP_PROTO_BUS_TLS_PIPE_H
#define ORLOP_PROTO_BUS_TLS_PIPE_H

#include "tls.h"

enum { TLS_PIPE_SHAKE_BYTES = 32 << 10 };

struct tls_pipe;

struct tls_pipe_ops {
    /* Called after the handshake. Returns a non-blocking socket for the pipe to own, or a negative value to reject
     * WHO. */
    int (*shaken)(void *ctx, const struct bus_peer *who);
    /* The connection has ended; call tls_pipe_close. */
    void (*over)(void *ctx);
};

/* Takes ownership of FD, even on failure. OPS is kept. NULL: out of memory. */
struct tls_pipe *tls_pipe_new(uv_loop_t *loop, const struct tls_contexts *c, int fd,
                              const struct tls_pipe_ops *ops, void *ctx);
/* True if the inner socket has closed and only unread output keeps the pipe open. */
bool tls_pipe_is_draining(const struct tls_pipe *p);
/* Of N handshakes sorted oldest first, picks the oldest from the busiest address for eviction. Returns its CTX. */
void *tls_pipe_choose_to_evict(struct tls_pipe *const *pipes, size_t n);
void tls_pipe_close(struct tls_pipe *p); /* no callback follows */

#endif
