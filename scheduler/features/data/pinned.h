// SPDX-License-Identifier: Apache-2.0
/* Tells users which replicas depend on one node only for their anonymous volumes, which a Compose file may not even
 * mention, and which replicas have continued without them. Hooks of struct feature. */
#ifndef ORLOP_SCHEDULER_FEATURES_DATA_PINNED_H
#define ORLOP_SCHEDULER_FEATURES_DATA_PINNED_H

#include "problems.pb-c.h"
#include "scheduler/api/describe.h"

int pinned_add_service_note(struct describe *d, const struct service *svc,
                            Orlop__ServiceStatus *out);
int pinned_list_in_cluster_status(const struct sched *s, const char *tenant, struct arena *a,
                                  Orlop__ClusterStatus *out);

#endif
