// SPDX-License-Identifier: Apache-2.0
/* Rate limit for certificate requests, each of which costs a signature on the loop thread and a log entry. Allows
 * PACE_ALL per second in total and PACE_ONE per member or tenant, with a burst of 10 s. A rejected member keeps its
 * current certificate. No I/O. */
#ifndef ORLOP_SCHEDULER_CLUSTER_CERT_LIMIT_H
#define ORLOP_SCHEDULER_CLUSTER_CERT_LIMIT_H

#include "proto/base/map.h"
#include "scheduler/features/tenants/state/shares.h"

enum { PACE_ALL = 50, PACE_ONE = 2, PACE_ROWS_MAX = 4096 };

struct pace {
    struct shares_requests all;
    struct map rows; /* caller -> struct shares_requests */
    int64_t look_ns; /* earliest next purge of idle rows */
};

/* Counts one request of WHO. False: over the limit. */
bool pace_admits(struct pace *p, const char *who, int64_t now_ns);
void pace_fini(struct pace *p);

#endif
