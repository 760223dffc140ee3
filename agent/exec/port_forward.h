// SPDX-License-Identifier: Apache-2.0
/* Serves PORT_FORWARD: connects to a port from inside the container's network namespace, trying only 127.0.0.1, ::1
 * and its own addresses. A micro-VM's guest tries the first two. Event loop only.
 * A connection counts until its stream closes and, for tenants, the container has read all data. The limits below
 * apply to non-tenants, all tenants and one tenant. */
#ifndef ORLOP_AGENT_EXEC_PORT_FORWARD_H
#define ORLOP_AGENT_EXEC_PORT_FORWARD_H

#include "agent/core/core.h"
#include "proto/bus/bus.h"

enum { FORWARDS_MAX = 256, FORWARDS_TENANTS_MAX = 128, FORWARDS_TENANT_MAX = 32 };
/* Each running command of a sandbox has a connection. Its public ports have the same limits, but count separately, so
 * that visitors cannot lock out its owner. */
enum {
    FORWARDS_SANDBOXES_MAX = 1024,
    FORWARDS_SANDBOXES_TENANT_MAX = 256,
    FORWARDS_SANDBOX_MAX = 100
};
enum {
    FORWARD_CONNECT_MS = 10000,
    FORWARD_GUEST_MS = 60000
}; /* a guest may have to resume first */

struct port_forwards { /* the open connections, as struct fair_share */
    struct list of_daemons, of_sandbox_ports, others;
    struct billing *billing;
};

void port_forward_handle_request(struct core *c, struct port_forwards *all, struct bus_stream *s,
                                 const uint8_t *body, size_t len);
/* Ends the connections of pausing sandboxes, which must not acknowledge writes that their snapshot lacks. */
void port_forwards_close_if_pausing(const struct port_forwards *all);

#endif
