// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/docker_port.h - Docker's API on a TCP port, for people with a certificate of the cluster.
 *
 * Role     TLS ends here, HTTP is not read here: each certificate has a desk (proto/bus/desk.h), whose worker asks as that
 *          member. So role, tenant and removal hold as on the cluster's own port.
 * Thread   [loop].
 * Limits   DOCKER_PORT_STRANGERS handshakes, shared by address, each for DOCKER_PORT_SHAKE_MS;
 *          DOCKER_PORT_MEMBERS certificates at a time, half of them tenants' and DOCKER_PORT_OF_TENANT one tenant's;
 *          DOCKER_PORT_CLIENTS connections of each.
 */
#ifndef ORLOP_SCHEDULER_API_DOCKER_PORT_H
#define ORLOP_SCHEDULER_API_DOCKER_PORT_H

#include "scheduler/core/sched.h"

enum {
    DOCKER_PORT_STRANGERS = 128,
    DOCKER_PORT_SHAKE_MS = 5000,
    DOCKER_PORT_MEMBERS = 32,
    DOCKER_PORT_OF_TENANT = 4,
    DOCKER_PORT_CLIENTS = 128,
};

struct docker_port;

/* WISH: "PORT[,NAME...]", with more names and addresses by which clients know this machine. NULL: there is no wish, or it
 * has logged why not; the scheduler goes on without. */
struct docker_port *docker_port_open(struct sched *s, const char *wish);
void docker_port_close(struct docker_port *p); /* NULL allowed; before the bus */

#endif
