// SPDX-License-Identifier: Apache-2.0
/* Replicas that use no CPU or memory quota: they have exited, and only a request with a quota check starts them again.
 * That is true of those that a user has stopped. One that has exited by itself, such as a migration, can be run again
 * by a change in another service, so it counts until its whole app has finished. Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_QUOTA_STOPPED_H
#define ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_QUOTA_STOPPED_H

#include "scheduler/state/policy.h"

struct quota_stopped {
    const struct app *app;           /* NULL: all replicas count */
    const struct starting *starting; /* a request for that app, or NULL */
    bool finished;                   /* replicas that have exited by themselves do not count */
};

/* Describes A after the request STARTING, which may be for another app. Both may be NULL. */
struct quota_stopped quota_stopped_context(const struct app *a, const struct starting *starting);
/* How many of the REPLICAS that the quota counts for D stay stopped if D is its service's definition. */
uint64_t quota_stopped_count_replicas(const struct quota_stopped *q, const Orlop__Service *d,
                                      uint64_t replicas);

/* Predicates for struct starting. Their context is an AppApplyRequest and a Swap. */
bool quota_deployment_starts_replica(const void *request, const struct service *svc, uint32_t slot);
bool quota_swap_starts_replica(const void *swap, const struct service *svc, uint32_t slot);

#endif
