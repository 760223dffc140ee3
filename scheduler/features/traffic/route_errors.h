// SPDX-License-Identifier: Apache-2.0
/* The problem route.errors. The route nodes keep the recent counts, so a new leader continues with the same numbers.
 * These are hooks of the traffic feature (core/feature.h). */
#ifndef ORLOP_SCHEDULER_FEATURES_TRAFFIC_ROUTE_ERRORS_H
#define ORLOP_SCHEDULER_FEATURES_TRAFFIC_ROUTE_ERRORS_H

#include "proxy_reports.h"
#include "scheduler/core/feature.h"

struct route_errors {
    struct proxy_reports reports;
    struct map rates; /* "APP SERVICE ROUTE" -> struct error_rate */
    unsigned ticks;
};

void route_errors_tick(struct sched *s, bool may_plan);
void route_errors_stop(struct sched *s);
int route_errors_problems(const struct problem_sink *to, const struct app *a,
                          const struct app_facts *facts);
void route_errors_explain(struct why *w, const struct service *svc);

#endif
