// SPDX-License-Identifier: Apache-2.0
/* The fixed limits that only a node can measure. The agent records their usage with core_set_limit_usage(), and its
 * heartbeats carry those that are nearly reached. scheduler/problems/limits.c has their names and remedies. */
#ifndef ORLOP_PROTO_MODEL_NODE_LIMITS_H
#define ORLOP_PROTO_MODEL_NODE_LIMITS_H

#include <stdint.h>

/* These numbers are sent in LimitUsage.limit, so add new ones at the end. */
enum node_limit {
    NODE_LIMIT_SERVICE_SERIES,
    NODE_LIMIT_ROUTE_SERIES,
    NODE_LIMIT_PORTS,
    NODE_LIMIT_REPLICA_SERIES,
    NODE_LIMIT_IMAGE_NAMES,
    NODE_LIMIT__COUNT,
};

struct limit_usage {
    uint64_t used, max; /* MAX 0: not measured */
};

/* Whether at least 80% is used. */
static inline bool limit_is_near(struct limit_usage u) {
    return u.max && u.used >= u.max - u.max / 5;
}

#endif
