// SPDX-License-Identifier: Apache-2.0
/* Serves the Docker API on a TCP port to users with a cluster certificate. Terminates TLS but parses no HTTP: each
 * certificate gets a socket-activated worker (proto/bus/http_worker.h) with that identity, so authorization is the same as
 * on the cluster port. Loop thread only.
 * Limits: DOCKER_PORT_HANDSHAKES handshakes, shared by address, of DOCKER_PORT_HANDSHAKE_MS each; DOCKER_PORT_MEMBERS
 * active certificates (half for tenants, DOCKER_PORT_OF_TENANT per tenant), with DOCKER_PORT_CLIENTS connections
 * each. */
#ifndef ORLOP_SCHEDULER_LISTENERS_DOCKER_PORT_H
#define ORLOP_SCHEDULER_LISTENERS_DOCKER_PORT_H

#include "scheduler/core/sched.h"

enum {
    DOCKER_PORT_HANDSHAKES = 128,
    DOCKER_PORT_HANDSHAKE_MS = 5000,
    DOCKER_PORT_MEMBERS = 32,
    DOCKER_PORT_OF_TENANT = 4,
    DOCKER_PORT_CLIENTS = 128,
};

struct docker_port;

/* WISH is "PORT[,NAME...]", with extra names for the server certificate. Returns NULL if it is unset, or after
 * logging a non-fatal error. */
struct docker_port *docker_port_open(struct sched *s, const char *wish);
void docker_port_close(struct docker_port *p); /* NULL allowed; before the bus */

#endif
