// SPDX-License-Identifier: Apache-2.0
/* Takes replicas on unreachable nodes (core.unreachable) out of load balancing, DNS and HTTP routes, unless a service
 * has no others. Event loop only. */
#ifndef ORLOP_AGENT_NETWORK_AVOID_H
#define ORLOP_AGENT_NETWORK_AVOID_H

#include "agent/core/core.h"

/* Replaces the affected SERVICES by shallow copies in which those replicas do not serve. Initializes STORAGE for the
 * copies; the caller frees it with arena_fini. Returns whether any service was replaced. */
bool avoid_unreachable_endpoints(const struct core *c, Orlop__ViewService **services, size_t n,
                                 struct arena *storage);
/* The same for HTTP routes, where canary replicas also get requests. */
bool avoid_unreachable_backends(const struct core *c, Orlop__ViewService **services, size_t n,
                                struct arena *storage);

/* Whether this node can reach a serving replica of S. */
enum avoid_reach { AVOID_NO_REPLICAS, AVOID_REACHABLE, AVOID_CUT_OFF };
enum avoid_reach avoid_service_reachability(const struct core *c, const Orlop__ViewService *s);

#endif
