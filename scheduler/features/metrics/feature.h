// SPDX-License-Identifier: Apache-2.0
/* The metrics feature: Prometheus metrics and usage history. */
#ifndef ORLOP_SCHEDULER_FEATURES_METRICS_FEATURE_H
#define ORLOP_SCHEDULER_FEATURES_METRICS_FEATURE_H

#include "scheduler/core/feature.h"

extern const struct feature metrics_feature;

method_handler api__usage_history;
method_handler api__metrics;

#endif
