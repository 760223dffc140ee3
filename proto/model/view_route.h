// SPDX-License-Identifier: Apache-2.0
/* Accessor for the routes in a node's view. */
#ifndef ORLOP_PROTO_MODEL_VIEW_ROUTE_H
#define ORLOP_PROTO_MODEL_VIEW_ROUTE_H

#include "agent.pb-c.h"

/* A leader of release 0.6, and a view that it has sent, has some routes in `restricted`. */
static inline const Orlop__Route *view_route(const Orlop__ViewRouteName *m) {
    return m->restricted ? m->restricted : m->route;
}

#endif
