// SPDX-License-Identifier: Apache-2.0
/* Status of ingress routes, for `orlop route`, `up`, `why` and the list of problems. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_INGRESS_ROUTE_STATUS_H
#define ORLOP_SCHEDULER_FEATURES_INGRESS_ROUTE_STATUS_H

#include "proto/model/own_routes.h"
#include "scheduler/api/describe.h"
#include "scheduler/core/method.h"

struct route_lines {
    char **v; /* in the arena */
    size_t n;
    bool trouble; /* at least one line reports a problem */
};

#define ROUTE_EXPIRY_TEXT "its certificate expires"

/* False if the proxy responds by itself. */
static inline bool route_needs_containers(const Orlop__Route *r) {
    return !r->options ||
           (!r->options->redirect && !r->options->redirects_only && !r->options->maintenance);
}

/* Joins two messages, either of which may be NULL. */
const char *route_join_faults(struct describe *d, const char *first, const char *second);
/* What is wrong with the proxy of a route node, or NULL. */
const char *describe_proxy_trouble(struct describe *d, const char *node);
/* SERVING is the number of replicas that receive requests. NULL: out of memory. */
Orlop__RouteInfo *describe_route(struct describe *d, const struct service *svc,
                                 const Orlop__Route *r, uint32_t serving);
/* The same for a published route to Orlop's own API. */
Orlop__RouteInfo *describe_own_route(struct describe *d, enum own_route kind);
/* One line for each route of SVC and each failing proxy. False: out of memory. */
bool describe_routes(struct describe *d, const struct service *svc, struct route_lines *ret);
/* Expiry as Unix time; 0 if the route has no certificate. */
int64_t describe_certificate_expiry(struct describe *d, const struct service *svc,
                                    const Orlop__Route *r);

method_handler api__route_set;
method_handler api__route_list;

#endif
