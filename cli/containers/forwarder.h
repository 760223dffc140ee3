// SPDX-License-Identifier: Apache-2.0
/* cli/containers/forwarder.h - `orlop port-forward`: each connection to a socket of ours becomes a stream to a container.
 *
 * Role     the scheduler chooses the container anew for each. While there is none, or no place at its node, a connection
 *          waits for FORWARDER_PATIENCE_MS; nothing is read of it meanwhile.
 * Thread   one.
 * Limits   FORWARDER_MAX connections; more wait in the kernel.
 */
#ifndef ORLOP_CLI_CONTAINERS_FORWARDER_H
#define ORLOP_CLI_CONTAINERS_FORWARDER_H

#include "cli/link/client.h"
#include "metrics.pb-c.h"

enum { FORWARDER_MAX = 512, FORWARDER_PATIENCE_MS = 30000 };

/* Until ^C, or until C has lost its scheduler; all connections are closed then. LISTENER is borrowed, and does not block. */
void forwarder_run(struct client *c, int listener, const Orlop__PortForwardRequest *q);

#endif
