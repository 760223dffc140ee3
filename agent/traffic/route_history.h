// SPDX-License-Identifier: Apache-2.0
/* Keeps 30 days of each route's requests, errors and latency, and serves ROUTE_STATS with `hours`. Event loop only. */
#ifndef ORLOP_AGENT_TRAFFIC_ROUTE_HISTORY_H
#define ORLOP_AGENT_TRAFFIC_ROUTE_HISTORY_H

#include "agent/metrics/metric_store.h"
#include "agent/traffic/meters.h"

/* Starts zeroed. */
struct route_history {
    struct metric_store *store; /* NULL: not started */
    struct meters *meters;
    int64_t started_ms, collected_ms;
};

void route_history_start(struct route_history *h, struct core *core, struct meters *meters);
void route_history_close(struct route_history *h);
/* Takes the meters' new counts. Call before they forget a route. */
void route_history_collect(void *history);
void route_history_serve(struct route_history *h, const Orlop__RouteStatsRequest *q,
                         struct bus_stream *s);

#endif
