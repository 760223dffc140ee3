// SPDX-License-Identifier: Apache-2.0
/* Sums the request counts of canary releases from the route nodes. The counts are cumulative and live on those
 * nodes, so a new leader continues with the same numbers. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_CANARY_REPORTS_H
#define ORLOP_SCHEDULER_FEATURES_CANARY_REPORTS_H

#include "scheduler/features/traffic/proxy_reports.h"
#include "traffic.pb-c.h"

struct canary_tally {
    Orlop__CanaryCounts counts;
    bool known;          /* some node has reported */
    const char *missing; /* a route node whose report is needed for a promotion, or NULL */
};

/* Sums the NODE_CANARIES reports on the active canary of SVC. */
struct canary_tally canary_reports_sum(const struct proxy_reports *r, const struct service *svc);

#endif
