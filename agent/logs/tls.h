// SPDX-License-Identifier: Apache-2.0
/* A TLS client connection to a syslog server, on top of socket.h. It verifies the server's certificate and name, and
 * does not reconnect. Event loop only. */
#ifndef ORLOP_AGENT_LOGS_TLS_H
#define ORLOP_AGENT_LOGS_TLS_H

#include <openssl/types.h>

#include "agent.pb-c.h"
#include "agent/logs/socket.h"

/* Loads SERVER's CA, or the system's, and its client certificate. Free *RET with SSL_CTX_free. */
must_use int log_tls_context_new(const Orlop__SyslogServer *server, SSL_CTX **ret, struct err *err);

struct log_tls_ops {
    void (*writable)(void *ctx); /* log_tls_is_writable has become true */
    void (*broken)(void *ctx,
                   const struct err *why); /* final callback; the owner must close the connection */
};

struct log_tls;

/* The other arguments are those of log_socket_open. */
must_use int log_tls_open(uv_loop_t *loop, SSL_CTX *context, const struct logging_address *to,
                          unsigned nth, const struct log_tls_ops *ops, void *ctx,
                          struct log_tls **ret, struct err *err);
bool log_tls_is_established(const struct log_tls *t);
/* True if it is established, and the kernel has taken all earlier data. */
bool log_tls_is_writable(const struct log_tls *t);
/* Takes all of DATA. Returns the position of its end in the encrypted stream, or a permanent error. */
must_use int64_t log_tls_send(struct log_tls *t, const void *data, size_t len, struct err *err);
/* Returns the position up to which the server's kernel has acknowledged the stream, or a permanent error. */
must_use int64_t log_tls_acknowledged(const struct log_tls *t, struct err *err);
/* True after the server's close_notify; broken() follows. */
bool log_tls_is_closing(const struct log_tls *t);
/* Call in broken(). True: the server has sent close_notify, and then closed a socket without unread data. */
bool log_tls_ended_cleanly(const struct log_tls *t);
/* Ends the connection from this side, and blocks for up to a second. True: the server has read everything. Only
 * log_tls_close may follow. */
must_use bool log_tls_finish(struct log_tls *t);
void log_tls_close(struct log_tls *t); /* no callback follows; T may be NULL */

#endif
