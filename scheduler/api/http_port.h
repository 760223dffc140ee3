// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/http_port.h - the ports of the HTTP API and its page.
 *
 * Role     HTTP is not read here: each port has a desk (proto/bus/desk.h), whose worker is nobody, and can only pass tokens
 *          on (bearer.h). TLS ends here, so that no worker has a key.
 *            ORLOP_HTTP    off, or the plain port on 127.0.0.1. Not set: HTTP_PORT_USUAL or one below, and only once there is
 *                          a token with which somebody could come.
 *            ORLOP_HTTPS   PORT[,NAME...]; with the cluster's CA, or the files ORLOP_HTTPS_CERT and ORLOP_HTTPS_KEY
 *          A port that cannot be had is logged, and told to who asks; the scheduler goes on.
 * Thread   [loop].
 * Limits   HTTP_PORT_SHAKES handshakes, shared by address, each for HTTP_PORT_SHAKE_MS; HTTP_PORT_CLIENTS
 *          connections with TLS. The worker ends those that show no token.
 */
#ifndef ORLOP_SCHEDULER_API_HTTP_PORT_H
#define ORLOP_SCHEDULER_API_HTTP_PORT_H

#include "scheduler/core/sched.h"

/* Below 1024: while Orlop does not listen, no other user and no tenant can, and so get the tokens that are sent there. */
enum { HTTP_PORT_USUAL = 738, HTTP_PORT_LOWEST = 700 };
enum { HTTP_PORT_SHAKES = 128, HTTP_PORT_SHAKE_MS = 5000, HTTP_PORT_CLIENTS = 2048 };

struct http_port *http_port_new(struct sched *s); /* NULL: no memory */
void http_port_close(struct http_port *p);        /* NULL allowed; before the bus */
/* HTTP_OPEN */
void http_port_answer(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

#endif
