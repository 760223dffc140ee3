// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/quota_counts.h - how many ports, services and volumes with placeholders all apps of a tenant may have.
 *
 * Role     a node publishes LIMIT_PORTS ports, of whomever. Services are gone through by lookups and turns, whether they have
 *          replicas or not, and each name of a volume is held against every mount with placeholders. Each run of a job, and each
 *          step of a service that scales, is held against all that the tenant has.
 * Thread   [loop]. Pure.
 */
#ifndef ORLOP_SCHEDULER_STATE_QUOTA_COUNTS_H
#define ORLOP_SCHEDULER_STATE_QUOTA_COUNTS_H

#include "quota_nodes.h"

enum { QUOTA_SERVICES_MAX = 4096, QUOTA_TEMPLATES_MAX = 256, QUOTA_PERIODIC_MAX = 64 };

/* -EDQUOT, -ENOSPC with a sentence. What takes no more than it did may always come. */
must_use int quota_counts_check(const struct state *s, const struct quota_nodes *q,
                                struct err *why);

#endif
