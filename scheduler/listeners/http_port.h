// SPDX-License-Identifier: Apache-2.0
/* Listeners for the HTTP API and the dashboard. Each port has an unprivileged socket-activated worker
 * (proto/bus/http_worker.h) that parses HTTP and passes tokens on (bearer.h). TLS terminates here, so workers hold no key.
 * A failure to listen is logged and reported, but is not fatal. Loop thread only.
 * ORLOP_HTTP: "off", or a port on 127.0.0.1. By default HTTP_PORT_DEFAULT or a lower one, opened once a token exists.
 * ORLOP_HTTPS: PORT[,NAME...], using the cluster CA, or ORLOP_HTTPS_CERT and ORLOP_HTTPS_KEY.
 * The ports of proto/model/own_routes.h are open while this node's proxy publishes them.
 * Limits: HTTP_PORT_HANDSHAKES handshakes, shared by address, of HTTP_PORT_HANDSHAKE_MS each; HTTP_PORT_CLIENTS TLS
 * connections. The worker closes connections that present no token. */
#ifndef ORLOP_SCHEDULER_LISTENERS_HTTP_PORT_H
#define ORLOP_SCHEDULER_LISTENERS_HTTP_PORT_H

#include "proto/model/own_routes.h"
#include "scheduler/core/sched.h"

/* Privileged ports, so that no user or tenant can bind them and capture tokens while Orlop is down. */
enum { HTTP_PORT_DEFAULT = 738, HTTP_PORT_LOWEST = 700 };
enum { HTTP_PORT_HANDSHAKES = 128, HTTP_PORT_HANDSHAKE_MS = 5000, HTTP_PORT_CLIENTS = 2048 };

enum { HTTP_PUBLISHED_URL_MAX = 272 };

struct http_published {
    bool listens[OWN_ROUTES]; /* the proxy of this node sends such requests here */
    char api_url[HTTP_PUBLISHED_URL_MAX], webhook_url[HTTP_PUBLISHED_URL_MAX]; /* "": none */
};

struct http_port *http_port_new(struct sched *s); /* NULL: out of memory */
void http_port_close(struct http_port *p);        /* NULL allowed; before the bus */
/* HTTP_OPEN */
void http_port_handle_open(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

#endif
