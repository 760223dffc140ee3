// SPDX-License-Identifier: Apache-2.0
/* Socket-activated HTTP worker that serves the Docker API for one identity: a container or a cluster member.
 * The listener reads nothing. A client makes it start a worker (cli/node/gateway/main.c), which exits when idle. The worker
 * can reach only its own bus listener, so a compromised worker cannot impersonate another identity. Orlop's HTTP API
 * uses the same mechanism, but authenticates each request.
 * Runs on the event loop. Owns both sockets and the worker. */
#ifndef ORLOP_PROTO_BUS_HTTP_WORKER_H
#define ORLOP_PROTO_BUS_HTTP_WORKER_H

#include "bus.h"

struct http_worker;

/* What the worker serves. */
enum http_worker_api {
    HTTP_WORKER_DOCKER,
    HTTP_WORKER_ORLOP,
    HTTP_WORKER_PROXIED,  /* Orlop's API, behind a proxy that terminates TLS */
    HTTP_WORKER_WEBHOOKS, /* only the webhooks of Git sources, behind such a proxy */
    HTTP_WORKER_GUESTS,   /* only the ports of sandboxes, behind such a proxy */
};

struct desk_config {
    uv_loop_t *loop;
    struct bus *bus;
    const char *dir;     /* root-only, except for the directory that holds SOCKET */
    const char *socket;  /* client socket below DIR; open to any process that can reach it */
    const int *listener; /* optional listening socket to use instead; ownership is taken */
    enum http_worker_api api;
    const char *cgroup_parent, *cgroup; /* that the worker joins; NULL: none */
    bool yields;                        /* without a cgroup: run at the lowest CPU priority */
    const struct bus_conn_ops
        *ops; /* handles worker requests; kept. No down() with CTX after http_worker_close */
    void *ctx;
    const struct bus_peer *as; /* identity of the worker's connection; NULL: its process's */
};

must_use int http_worker_open(const struct desk_config *c, struct http_worker **ret,
                              struct err *err);
/* Returns a non-blocking client connection, or a negative errno. */
must_use int http_worker_connect(const struct http_worker *d);
bool http_worker_is_running(const struct http_worker *d);
/* Kills the worker. LEAVING: this process is exiting, so do not wait for it. */
void http_worker_close(struct http_worker *d, bool leaving);

#endif
