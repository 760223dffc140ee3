// SPDX-License-Identifier: Apache-2.0
/* The canary stage of a rolling update (update.h). Until the update is promoted, no new task counts as stable, so the
 * first new tasks run beside the old ones and the update goes no further. features/canary makes the decision. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_CANARY_H
#define ORLOP_SCHEDULER_STATE_CANARY_H

#include "state.h"

/* The x-orlop.canary of SVC's newest revision; NULL if it has none, or no routes. */
const Orlop__Canary *canary_config(const struct service *svc);
/* Whether SVC's update is in its canary stage. */
bool canary_is_active(const struct service *svc);
/* Whether T's revision was never promoted, so that the older task of its slot keeps the ordinary traffic. */
bool canary_is_unproven(const struct task *t);
/* Ends the canary stage of A's updates before it begins. */
void canary_skip(struct app *a);

/* The rest requires canary_is_active(). */

/* Tells this canary release from the service's earlier ones. */
static inline int64_t canary_id(const struct service *svc) {
    return svc->update.since_ms;
}
/* How many new replicas it takes to serve the share at the load of the old ones. */
uint32_t canary_replicas(const struct service *svc);

#endif
