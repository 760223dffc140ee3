// SPDX-License-Identifier: Apache-2.0
/* Counts this node's requests by route and revision, in memory. A route's counters last while the view has it. No I/O
 * or locking. */
#ifndef ORLOP_AGENT_TRAFFIC_METERS_H
#define ORLOP_AGENT_TRAFFIC_METERS_H

#include "agent.pb-c.h"
#include "agent/traffic/request_line.h"
#include "proto/base/map.h"
#include "proto/model/request_counts.h"

/* Zeroed: empty. */
struct meters {
    struct map services; /* "APP SERVICE" -> struct service_meter */
    struct map ids;      /* a route's name in HAProxy's log -> struct route_meter */
    uint64_t round;
};

/* To apply a view, call meters_begin_route_update, then meters_add_service_routes for each service with routes, then meters_remove_stale_routes. */
void meters_begin_route_update(struct meters *m);
must_use int meters_add_service_routes(struct meters *m,
                                       const Orlop__ViewService *s); /* copies from S; -ENOMEM */
void meters_remove_stale_routes(struct meters *m);
/* Applies a change of S alone. -EAGAIN: it has gained or lost a route, so apply the whole view. -ENOMEM. */
must_use int meters_update_service(struct meters *m, const Orlop__ViewService *s);
void meters_fini(struct meters *m);

/* Borrows from the meters until the next view. */
struct request_owner {
    const char *app, *service;
    uint64_t revision; /* 0: no known container got the request */
};
/* False: there is no route ID. */
bool meters_count_request(struct meters *m, const char *id, const struct request_line *line,
                          struct request_owner *ret);

struct meter_counts {
    uint64_t requests, errors, latency_ms;
};
typedef void meters_visit(void *ctx, struct request_owner owner, const char *route,
                          struct meter_counts c);
/* Visits the routes that had requests since the last call. */
void meters_drain_new_counts(struct meters *m, meters_visit *visit, void *ctx);

/* These results borrow from M, and a failure marks A exhausted. APP is a full name, or "TENANT@" or "" for all apps of
 * that owner, or NULL for all. The history ends at UNTIL_MS; 0: no history. */
Orlop__RouteStatsList meters_stats(const struct meters *m, const char *app, int64_t until_ms,
                                   struct arena *a);
Orlop__NodeErrorRates meters_error_rates(const struct meters *m, int64_t now_ms, struct arena *a);
Orlop__NodeCanaries meters_canary_counts(const struct meters *m, struct arena *a);

#endif
