// SPDX-License-Identifier: Apache-2.0
/* The status and the problems of standbys. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_STANDBY_HEALTH_H
#define ORLOP_SCHEDULER_FEATURES_STANDBY_HEALTH_H

#include "tracker.h"

/* Allocated in A; it borrows from the state. NULL: out of memory. */
Orlop__StandbyStatus *standby_status(const struct sched *s, const struct standby *b,
                                     struct arena *a);

/* Hooks of struct feature. */
int standby_service_status(struct describe *d, const struct service *svc,
                           Orlop__ServiceStatus *out);
int standby_cluster_status(const struct sched *s, const char *tenant, struct arena *a,
                           Orlop__ClusterStatus *out);
int standby_problems(const struct problem_sink *to, const struct app *a,
                     const struct app_facts *facts);
bool standby_automatic_recovery(const struct sched *s, const struct service *svc,
                                char ret[static ERR_TEXT_MAX]);
void standby_drain_hint(const struct task *t, struct err *text);

#endif
