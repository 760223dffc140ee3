// SPDX-License-Identifier: Apache-2.0
/* Which scheduler may take over from the others. Loop thread only. */
#ifndef ORLOP_SCHEDULER_CLUSTER_RECOVER_H
#define ORLOP_SCHEDULER_CLUSTER_RECOVER_H

struct cluster;
struct store_view;

/* Whether this scheduler's demotion has begun. It cannot take over then, even if that entry is not committed. */
bool recover_is_demoted(const struct cluster *c, const struct store_view *v);
/* Whether another scheduler of the struct sched SCHED could take over, and start a service from its standby. */
bool recover_peer_could_fail_over(void *sched);

#endif
