// SPDX-License-Identifier: Apache-2.0
/* What the sources feature keeps in the leader's memory. */
#ifndef ORLOP_SCHEDULER_FEATURES_SOURCES_SOURCES_DATA_H
#define ORLOP_SCHEDULER_FEATURES_SOURCES_SOURCES_DATA_H

#include "poller.h"
#include "promotion.h"
#include "pull_requests.h"
#include "scheduler/features/descriptors.h"
#include "status_reporter.h"

struct sources_data {
    struct poller poller;
    struct promotion_plans plans;
    struct pull_requests pull_requests;
    struct status_reporter reporter;
};

static inline struct sources_data *sources_data_of(const struct sched *s) {
    return feature_data(s, &sources_feature);
}

#endif
