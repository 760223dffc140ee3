// SPDX-License-Identifier: Apache-2.0
/* agent/port_forward.h - PORT_FORWARD: a connection to a port of a container, from within its own network namespace.
 *
 * Role     tries 127.0.0.1, ::1 and the container's own addresses: where its program listens, and nowhere else.
 * Thread   [loop]. Each ends with its stream; a tenant's when its program has taken all bytes, too.
 * Limits   FORWARDS_MAX at a time of those who are of no tenant; FORWARDS_TENANTS_MAX of all tenants, FORWARDS_TENANT_MAX of one.
 */
#ifndef ORLOP_AGENT_PORT_FORWARD_H
#define ORLOP_AGENT_PORT_FORWARD_H

#include "agent/core/core.h"
#include "proto/bus/bus.h"

enum { FORWARDS_MAX = 256, FORWARDS_TENANTS_MAX = 128, FORWARDS_TENANT_MAX = 32 };
enum { FORWARD_CONNECT_MS = 10000 };

/* PLACES: struct share, of all that are open. */
void port_forward_open(struct core *c, struct list *places, struct bus_stream *s,
                       const uint8_t *body, size_t len);

#endif
