// SPDX-License-Identifier: Apache-2.0
/* `orlop port-forward`: tunnels each local connection to a container that the scheduler picks for it. A connection
 * waits unread for up to FORWARDER_TIMEOUT_MS for a container, or for capacity on its node. Connections beyond
 * FORWARDER_MAX wait in the listen queue. Single-threaded. */
#ifndef ORLOP_CLI_OPERATIONS_CONTAINERS_FORWARDER_H
#define ORLOP_CLI_OPERATIONS_CONTAINERS_FORWARDER_H

#include "cli/client/client.h"
#include "metrics.pb-c.h"

enum { FORWARDER_MAX = 512, FORWARDER_TIMEOUT_MS = 30000 };

/* Runs until ^C or until C disconnects, then closes all connections. LISTENER is borrowed and non-blocking. */
void forwarder_run(struct client *c, int listener, const Orlop__PortForwardRequest *q);

#endif
