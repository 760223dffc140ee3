// SPDX-License-Identifier: Apache-2.0
/* The per-container docker.sock, served by a socket-activated worker (proto/bus/http_worker.h). Its requests are forwarded
 * with the task's ID (FOR_TASK) to the leader, which authorizes them. Sockets and workers exit with the agent, and
 * the next agent listens again. Event loop only.
 * Requests share the session's connection, so their concurrency is limited: per container, per tenant's container,
 * and per node (separately for tenants and non-tenants). */
#ifndef ORLOP_AGENT_HOST_DOCKER_SOCKETS_H
#define ORLOP_AGENT_HOST_DOCKER_SOCKETS_H

#include "agent/core/core.h"
#include "proto/bus/bus.h"

enum { DOCKER_STREAMS_MAX = 2048, DOCKER_TENANT_STREAMS_MAX = 128, DOCKER_NODE_STREAMS_MAX = 4096 };

struct docker_sockets {
    struct core *core;
    struct bus *bus;
    struct bus_conn *(*leader)(void *ctx); /* returns NULL if no leader is known */
    void *ctx;
    size_t streams[2]; /* open requests of non-tenants, of tenants */
};

/* Listens for T's current attempt if it mounts docker.sock. Idempotent. -ENOENT: no socket directory. */
must_use int docker_socket_open(struct docker_sockets *all, struct task *t, struct err *err);
void docker_socket_close(struct task *t); /* idempotent */

#endif
