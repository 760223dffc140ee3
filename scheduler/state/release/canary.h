// SPDX-License-Identifier: Apache-2.0
/* The canary stage of a rolling update (update.h). Until the update is promoted, no new task counts as stable, so the
 * first new tasks run beside the old ones and the update goes no further. features/canary makes the decision.
 * If the release replaces a network (network_change.h), the two cannot share the traffic. All replicas are then
 * replaced, and only the completion of the update waits for the decision. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_CANARY_H
#define ORLOP_SCHEDULER_STATE_RELEASE_CANARY_H

#include "scheduler/state/state.h"

/* The x-orlop.canary of SVC's newest revision; NULL if it has none, or no routes. */
const Orlop__Canary *canary_config(const struct service *svc);
/* Whether SVC's update is in its canary stage. */
bool canary_is_undecided(const struct service *svc);
/* The same, with the old replicas serving beside the canary. */
bool canary_is_active(const struct service *svc);
/* Whether T's revision was never promoted, so that the older task of its slot keeps the ordinary traffic. */
bool canary_is_unproven(const struct task *t);
/* Whether T is of a release with a canary stage that a later one replaced before it was accepted. */
bool canary_is_superseded(const struct task *t);
/* Whether SERVICE of AFTER has a canary setting that cannot apply, because it takes a route from another service of
 * BEFORE. WARNING then says so. */
bool canary_is_bypassed(const struct spec *before, const struct spec *after, const char *service,
                        struct err *warning);
/* Ends the canary stage of A's updates before it begins. */
void canary_skip(struct app *a);

/* Whether T has the accepted definition during a canary stage. It is outdated, but stays until the promotion. */
bool canary_keeps_old_replica(const struct task *t);
/* Whether the accepted replica that ran beside the canary T has been lost with its node. */
bool canary_lost_old_replica(const struct task *t);
/* Whether T is an accepted replica that must leave its node. The canaries use up the budget of the update, so one such
 * move at a time is allowed beyond it. */
bool canary_moves_old_replica(const struct task *t);
/* A slot has at most two tasks, the accepted one first. So the canary beside a lost or moving replica stops, and starts again beside the replacement. */
bool canary_must_restart(const struct task *t);
/* That restart waits until the update's limit on unavailable replicas allows it. */
bool canary_can_be_spared(const struct task *t);
/* Whether the next task in SLOT gets the accepted definition, because it adds or replaces a replica during the stage. */
bool canary_slot_needs_old_version(const struct service *svc, uint32_t slot);

/* The rest requires canary_is_undecided(). */

/* Tells this canary release from the service's earlier ones. */
static inline int64_t canary_id(const struct service *svc) {
    return svc->update.since_ms;
}
/* How many new replicas it takes to serve the share at the load of the old ones. */
uint32_t canary_wanted_replicas(const struct service *svc);
/* How many there are, not counting those on nodes that are down. */
uint32_t canary_count(const struct service *svc);

#endif
