// SPDX-License-Identifier: Apache-2.0
/* The development cluster's network: an event-loop process in its own network namespace, with a bridge between the
 * nodes. The host gets only loopback listeners for the nodes' TCP ports (ports.h). RUN/api.sock links to a running
 * node. */
#ifndef ORLOP_CLI_NODE_DEV_LAN_H
#define ORLOP_CLI_NODE_DEV_LAN_H

#include "cli/core/cli.h"

/* A documentation range (RFC 5737), which cannot clash with a real destination. */
#define LAN_ADDRESS "192.0.2.%u"
#define LAN_BRIDGE "lan"
enum { LAN_PREFIX = 24, LAN_SELF = 254 };
/* The process keeps the bridge's namespace open at this descriptor. /proc/PID/ns/net is not reliable, because the
 * process enters the host's and the nodes' namespaces to create sockets. */
enum { LAN_NETNS_FD = 64 };

/* Entry point of the process. Returns an exit code. */
int lan_main(const struct paths *p);

#endif
