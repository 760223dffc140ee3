// SPDX-License-Identifier: Apache-2.0
/* Per-tenant limits on objects that use shared resources. Pure; event loop only.
 * A node publishes at most LIMIT_PORTS ports in total. Lookups and planning scan services even without replicas.
 * Each volume name is matched against every mount with placeholders. Each job run or autoscaling step needs a full
 * quota check. */
#ifndef ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_QUOTA_COUNTS_H
#define ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_QUOTA_COUNTS_H

#include "scheduler/state/quota_nodes.h"

enum { QUOTA_SERVICES_MAX = 4096, QUOTA_TEMPLATES_MAX = 256, QUOTA_PERIODIC_MAX = 64 };

/* -EDQUOT or -ENOSPC. A change that does not increase usage always passes. */
must_use int quota_counts_check(const struct state *s, const struct quota_nodes *q,
                                struct err *why);

#endif
