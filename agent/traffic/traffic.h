// SPDX-License-Identifier: Apache-2.0
/* Reads HAProxy's request log into the meters and the log files, and serves requests for both. Event loop only. */
#ifndef ORLOP_AGENT_TRAFFIC_TRAFFIC_H
#define ORLOP_AGENT_TRAFFIC_TRAFFIC_H

#include "agent/core/core.h"
#include "agent/traffic/meters.h"
#include "proto/bus/bus.h"

struct traffic;

must_use int traffic_new(struct core *core, struct traffic **ret);
/* Call with each view, before the proxy gets it. */
void traffic_update_routes_from_view(struct traffic *t);
const struct meters *traffic_meters(const struct traffic *t);
/* ROUTE_STATS, ROUTE_LOGS, NODE_CANARIES and NODE_ERROR_RATES. False: METHOD is another one. */
bool traffic_dispatch_request(struct traffic *t, struct bus_stream *s, uint32_t method,
                              const uint8_t *body, size_t len);
/* Call with no jobs running. T may be NULL. */
void traffic_close(struct traffic *t);

#endif
