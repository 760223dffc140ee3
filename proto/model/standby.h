// SPDX-License-Identifier: Apache-2.0
/* x-orlop.standby: which services may have it, and the lease that follows from it. The service with the key is the
 * owner. Its group is the owner and the services that share its volumes, transitively. The functions are pure. */
#ifndef ORLOP_PROTO_MODEL_STANDBY_H
#define ORLOP_PROTO_MODEL_STANDBY_H

#include "manifest.pb-c.h"
#include "proto/base/err.h"

enum {
    STANDBY_EVERY_MIN_MS = 1000,
    STANDBY_EVERY_MAX_MS = 86400000,
    STANDBY_AFTER_MIN_MS = 10000,
    STANDBY_AFTER_DEFAULT_MS = 180000,
    STANDBY_AFTER_MAX_MS = 3600000,
    STANDBY_NODE_LEASE_MS = 5000, /* the silence after which a node's own lease has ended */
    STANDBY_GROUP_MAX = 16,       /* services */
    STANDBY_VOLUMES_MAX = 16,     /* of a group */
    STANDBY_OWNERS_MAX = 16,      /* of an app */
    /* A copy may use this much of the primary's disk reserve, and leaves as much free. */
    STANDBY_RESERVE_BYTES = 16 << 20,
};

/* How long a task may outlive its node's lease, so that it has ended after AFTER_MS of silence. 2% cover clock drift. */
static inline uint32_t standby_lease_extra_ms(uint64_t after_ms) {
    return (uint32_t) ((after_ms - STANDBY_NODE_LEASE_MS) * 98 / 100);
}

/* The inverse: the silence after which a task with this extension has ended. */
static inline int64_t standby_fence_ms(uint32_t extra_ms) {
    return STANDBY_NODE_LEASE_MS + ((int64_t) extra_ms * 100 + 97) / 98;
}

/* Borrows from the app. */
struct standby_group {
    const Orlop__Service *services[STANDBY_GROUP_MAX]; /* the owner is first */
    const Orlop__Volume *volumes[STANDBY_VOLUMES_MAX];
    size_t n_services, n_volumes;
};

/* Returns false if the group exceeds the limits, which standby_check() rejects. One-offs are not members. */
bool standby_group(const Orlop__App *app, const Orlop__Service *owner, struct standby_group *ret);
/* True if S, a service of APP, mounts a volume of G. G may be of another app or revision. */
bool standby_service_uses_group_volume(const struct standby_group *g, const Orlop__App *app,
                                       const Orlop__Service *s);
/* Returns 0 if S has no standby or may have it, otherwise -EINVAL. APP must be complete. */
must_use int standby_check(const Orlop__App *app, const Orlop__Service *s, struct err *err);
/* Sets the lease fields of S for POLICY, or clears them if it is NULL. */
void standby_set_lease(Orlop__Service *s, const Orlop__StandbyPolicy *policy);
/* Overwrites the lease fields of all services of APP (may be NULL). */
void standby_derive_leases(const Orlop__App *app);

#endif
