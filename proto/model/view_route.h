// SPDX-License-Identifier: Apache-2.0
/* Accessor for the routes in a node's view. */
#ifndef ORLOP_PROTO_MODEL_VIEW_ROUTE_H
#define ORLOP_PROTO_MODEL_VIEW_ROUTE_H

#include "agent.pb-c.h"

/* NULL if only a newer release can serve the route. */
static inline const Orlop__Route *view_route(const Orlop__ViewRouteName *m) {
    return m->restricted ? m->restricted : m->route;
}

#endif
