// SPDX-License-Identifier: Apache-2.0
/* Decides whether a route has a sustained share of 5xx responses. Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_TRAFFIC_ERROR_RATE_H
#define ORLOP_SCHEDULER_FEATURES_TRAFFIC_ERROR_RATE_H

#include "proto/model/request_counts.h"

enum { ERROR_RATE_DEFAULT_PERCENT = 10 };

struct error_count {
    uint64_t requests, errors;
    uint64_t revision, revision_errors; /* the revision with the most errors */
};

/* The sum over the route nodes, newest step first. Starts zeroed. */
struct error_rate {
    struct error_count steps[ERROR_RATE_STEPS];
};

/* M is untrusted. */
void error_rate_add(struct error_rate *sum, const Orlop__RouteErrorRate *m);
/* Whether more than PERCENT of the recent requests have failed, and not only in a short burst. RET has their counts. */
bool error_rate_exceeds(const struct error_rate *sum, uint32_t percent, struct error_count *ret);

#endif
