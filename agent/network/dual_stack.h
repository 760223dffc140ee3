// SPDX-License-Identifier: Apache-2.0
/* Whether the cluster has a network with IPv6. Without one, the agent ignores the host's IPv6 configuration. */
#ifndef ORLOP_AGENT_NETWORK_DUAL_STACK_H
#define ORLOP_AGENT_NETWORK_DUAL_STACK_H

#include "agent/store/store.h"

static inline bool dual_stack_in_use(const struct astore *s) {
    void *value;
    for (size_t i = 0; map_next(astore_networks(s), &i, NULL, &value);) {
        const Orlop__ViewNetwork *n = ((const struct astore_object *) value)->message;
        if (n->ipv6) return true;
    }
    return false;
}

#endif
