// SPDX-License-Identifier: Apache-2.0
/* API handlers of the metrics feature. */
#ifndef ORLOP_SCHEDULER_FEATURES_METRICS_API_H
#define ORLOP_SCHEDULER_FEATURES_METRICS_API_H

#include "scheduler/core/method.h"

method_handler api__usage_history;
method_handler api__metrics;

#endif
