// SPDX-License-Identifier: Apache-2.0
/* Serves PORT_FORWARD: connects to a port from inside the container's network namespace, trying only 127.0.0.1, ::1
 * and its own addresses. Event loop only.
 * A connection counts until its stream closes and, for tenants, the container has read all data. The limits below
 * apply to non-tenants, all tenants and one tenant. */
#ifndef ORLOP_AGENT_EXEC_PORT_FORWARD_H
#define ORLOP_AGENT_EXEC_PORT_FORWARD_H

#include "agent/core/core.h"
#include "proto/bus/bus.h"

enum { FORWARDS_MAX = 256, FORWARDS_TENANTS_MAX = 128, FORWARDS_TENANT_MAX = 32 };
enum { FORWARD_CONNECT_MS = 10000 };

/* PLACES lists the open connections (struct fair_share). */
void port_forward_open(struct core *c, struct list *places, struct bus_stream *s,
                       const uint8_t *body, size_t len);

#endif
