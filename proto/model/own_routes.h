// SPDX-License-Identifier: Apache-2.0
/* The routes that publish Orlop's own HTTP API. A proxy sends their requests to the scheduler of its own node, so that
 * tokens never cross a network between the two. Each kind has its own port and worker: what a route exposes does not
 * depend on how the proxy matches paths. */
#ifndef ORLOP_PROTO_MODEL_OWN_ROUTES_H
#define ORLOP_PROTO_MODEL_OWN_ROUTES_H

#include <stdint.h>

enum own_route {
    OWN_ROUTE_API, /* the API, the dashboard and webhooks */
    OWN_ROUTE_WEBHOOKS,
    OWN_ROUTE_SANDBOXES, /* the ports of guests, but no API */
    OWN_ROUTES,
};

/* On 127.0.0.1. The ports are privileged, so that no user can bind them and capture tokens while Orlop is down. */
static inline uint16_t own_route_port(enum own_route kind) {
    return (uint16_t) (739 + kind);
}

#endif
