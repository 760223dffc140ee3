// SPDX-License-Identifier: Apache-2.0
/* agent/docker_sockets.h - the docker.sock of each container that mounts one.
 *
 * Role     a desk (proto/bus/desk.h) for each. What its worker asks goes to who leads, with the task's id (FOR_TASK); whether
 *          it may is said there. Socket and workers end with the agent, and the next one listens again.
 * Thread   [loop]
 * Owns     task.parts.docker
 * Limits   requests that are under way, as they share the session's connection: DOCKER_STREAMS_MAX of a container,
 *          DOCKER_TENANT_STREAMS_MAX of a tenant's; DOCKER_NODE_STREAMS_MAX of all tenants, and as many of the others.
 */
#ifndef ORLOP_AGENT_DOCKER_SOCKETS_H
#define ORLOP_AGENT_DOCKER_SOCKETS_H

#include "agent/core/core.h"
#include "proto/bus/bus.h"

enum { DOCKER_STREAMS_MAX = 2048, DOCKER_TENANT_STREAMS_MAX = 128, DOCKER_NODE_STREAMS_MAX = 4096 };

struct docker_sockets {
    struct core *core;
    struct bus *bus;
    struct bus_conn *(*leader)(void *ctx); /* NULL: nobody is known to lead */
    void *ctx;
    size_t streams[2]; /* of no tenant, of tenants */
};

/* For the present attempt of T, if it mounts one; harmless twice. -ENOENT: it has no folder for it. */
must_use int docker_socket_open(struct docker_sockets *all, struct task *t, struct err *err);
void docker_socket_close(struct task *t); /* harmless without one */

#endif
