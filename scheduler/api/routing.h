// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/routing.h - routes as people are told of them: `orlop route`, `up` and `why`. [loop] */
#ifndef ORLOP_SCHEDULER_API_ROUTING_H
#define ORLOP_SCHEDULER_API_ROUTING_H

#include "describe.h"

struct route_lines {
    char **v; /* in the arena */
    size_t n;
    bool trouble; /* one of them is of something that is not as it was asked for */
};

/* SERVING replicas get its requests. NULL: no memory. */
Orlop__RouteInfo *describe_route(struct describe *d, const struct service *svc,
                                 const Orlop__Route *r, uint32_t serving);
/* A sentence for each route of SVC, and for each proxy that does not serve. False: no memory. */
bool describe_routes(struct describe *d, const struct service *svc, struct route_lines *ret);
/* In seconds since 1970; 0: the route R of SVC has no certificate. */
int64_t describe_certificate_end(struct describe *d, const struct service *svc,
                                 const Orlop__Route *r);
/* Not all proxies know yet how SVC is now: a change of its routes replaces no container. */
bool describe_routes_lag(const struct describe *d, const struct service *svc);
/* As describe_routes, behind the notes of OUT. */
bool describe_route_notes(struct describe *d, const struct service *svc, Orlop__ServiceStatus *out);

#endif
