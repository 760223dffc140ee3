// SPDX-License-Identifier: Apache-2.0
/* A non-blocking connection to a syslog server or journald. It does not reconnect, and fails if the server accepts
 * nothing for LOG_SOCKET_DEAD_MS.
 * Event loop only; libuv resolves names in its pool. It is freed asynchronously after log_socket_close. */
#ifndef ORLOP_AGENT_LOGS_SOCKET_H
#define ORLOP_AGENT_LOGS_SOCKET_H

#include <uv.h>

#include "proto/model/logging.h"

enum { LOG_SOCKET_DEAD_MS = 30000 };

struct log_socket_ops {
    void (*writable)(void *ctx); /* after connecting, or after -EAGAIN */
    void (*broken)(void *ctx,
                   const struct err *why); /* final callback; the owner must close the socket */
    /* Optional; without it, data from the server is discarded. The owner may close the socket in it. */
    void (*received)(void *ctx, const void *data, size_t len);
};

struct log_socket;

/* NTH selects among the server's addresses, round-robin. OPS is borrowed, TO is copied. */
must_use int log_socket_open(uv_loop_t *loop, const struct logging_address *to, unsigned nth,
                             const struct log_socket_ops *ops, void *ctx, struct log_socket **ret,
                             struct err *err);
bool log_socket_is_stream(const struct log_socket *s); /* from the first writable() on */
/* Returns the bytes sent, or -EAGAIN (wait for writable()). Other errors are permanent. */
must_use int64_t log_socket_send(struct log_socket *s, const void *data, size_t len);
/* Returns an upper bound of the unacknowledged bytes, or a negative errno if the connection failed. */
must_use int64_t log_socket_unacked(const struct log_socket *s);
/* Ends the stream, and blocks for up to TIMEOUT_MS. True: the server has closed its side too, without the reset that
 * unread data causes. */
must_use bool log_socket_finish(struct log_socket *s, int timeout_ms);
void log_socket_close(struct log_socket *s); /* no callback comes any more; NULL allowed */

#endif
