// SPDX-License-Identifier: Apache-2.0
/* Collects the request counts of canary releases from the route nodes. The counts are cumulative and live on those
 * nodes, so a new leader continues with the same numbers. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_CANARY_REPORTS_H
#define ORLOP_SCHEDULER_FEATURES_CANARY_REPORTS_H

#include "scheduler/core/sched.h"
#include "traffic.pb-c.h"

struct canary_reports {
    struct map nodes; /* name -> its last response and its pending request */
};

struct canary_tally {
    Orlop__CanaryCounts counts;
    bool known;          /* some node has reported */
    const char *missing; /* a route node whose report is needed for a promotion, or NULL */
};

/* Sends a request to each route node that has none pending. A failure only leaves a report missing. */
void canary_reports_poll(struct canary_reports *r, struct sched *s);
/* Sums the reports on the active canary of SVC. */
struct canary_tally canary_reports_sum(const struct canary_reports *r, const struct service *svc);
/* Cancels the requests and frees the reports. R stays usable. */
void canary_reports_clear(struct canary_reports *r);

#endif
