// SPDX-License-Identifier: Apache-2.0
/* Request metrics and logs of routes. The route nodes hold the data, and these handlers merge it. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_TRAFFIC_API_H
#define ORLOP_SCHEDULER_FEATURES_TRAFFIC_API_H

#include "proto/validate/route.h"
#include "scheduler/fanout/gather.h"
#include "traffic.pb-c.h"

void api__route_stats(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__route_logs(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

/* Sends REQ to every route node. */
void traffic_query_proxies(struct gather *g, uint32_t method, const ProtobufCMessage *req,
                           const ProtobufCMessageDescriptor *response);
/* The route that a node's M describes; NULL if its service has no such route. */
const Orlop__Route *traffic_route_of(const struct state *s, const Orlop__RouteStats *m);

#endif
