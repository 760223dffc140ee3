// SPDX-License-Identifier: Apache-2.0
/* Forwards the simulated nodes' wildcard and loopback TCP ports from the host's 127.0.0.1 and ::1, round-robin among
 * the nodes that listen. A socket stays in the network namespace that created it, so no device or firewall rule is
 * needed. Connections beyond RELAYS_MAX are closed. Event loop only. */
#ifndef ORLOP_CLI_NODE_DEV_PORTS_H
#define ORLOP_CLI_NODE_DEV_PORTS_H

#include <uv.h>

#include "machine.h"
#include "proto/base/list.h"

struct ports {
    uv_loop_t *loop;
    struct list all;
    int host, here; /* network namespaces */
    const struct machine *machines;
    unsigned n, relays, turn; /* nodes; open connections; round-robin counter */
    int failed;               /* the last scan error, logged once */
};

/* MACHINES is borrowed. HOST is the listeners' namespace, HERE is this process's. */
void ports_init(struct ports *p, uv_loop_t *loop, int host, int here,
                const struct machine *machines, unsigned n);
/* Rescans the nodes' listening ports. */
void ports_sync_host_listeners(struct ports *p);

/* Lists the TCP ports of FAMILY reachable on loopback in the namespace of DIAG, a NETLINK_SOCK_DIAG socket. */
int ports_for_each_listening(int diag, int family, void (*each)(void *ctx, uint16_t port),
                             void *ctx);

#endif
