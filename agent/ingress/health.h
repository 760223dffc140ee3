// SPDX-License-Identifier: Apache-2.0
/* Decides the response of the health URL, which load balancers poll. A fault that all proxies share, such as a failed
 * app or a lost quorum, must not fail it: the load balancer would take the working routes offline too. Pure. */
#ifndef ORLOP_AGENT_INGRESS_HEALTH_H
#define ORLOP_AGENT_INGRESS_HEALTH_H

#include <stddef.h>

#define ROUTE_HEALTH_PATH "/.well-known/orlop/health"

/* HAProxy's map "health" has one entry: "state" -> "<state>:<expiry in Unix seconds>". It expires because HAProxy
 * outlives the agent, and its routes then become outdated. */
#define ROUTE_HEALTH_INITIAL "state starting\n"
enum { ROUTE_HEALTH_VALID_S = 30, ROUTE_HEALTH_RENEW_MS = 5000 };

struct route_health {
    bool draining;
    size_t services;         /* with routes and serving replicas */
    size_t cut_off_services; /* those whose replicas are all on unreachable nodes */
    size_t nodes;            /* that are up, including this one */
    size_t unreachable_nodes;
};

static inline const char *route_health_state(const struct route_health *h) {
    bool in_minority = 2 * h->unreachable_nodes > h->nodes;
    if (h->draining) return "draining";
    if (h->cut_off_services && (h->cut_off_services == h->services || in_minority))
        return "isolated";
    return "ok";
}

#endif
