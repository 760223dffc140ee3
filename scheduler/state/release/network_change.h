// SPDX-License-Identifier: Apache-2.0
/* Releases that replace one of the app's networks. Containers on the old network cannot reach those on the new one.
 * Pure. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_NETWORK_CHANGE_H
#define ORLOP_SCHEDULER_STATE_RELEASE_NETWORK_CHANGE_H

#include "scheduler/state/state.h"

/* The key of a network that SVC's unfinished update replaces, or NULL. */
const char *network_change_of(const struct service *svc);
/* The warning about the downtime. CANARY: a service on that network has a canary stage. */
void network_change_describe(const char *key, bool canary, struct err *ret);
/* Whether the old and new replicas of SVC cannot share its traffic for that reason. */
bool network_change_separates(const struct service *svc);

#endif
