// SPDX-License-Identifier: Apache-2.0
/* The ingress feature: HTTP routes to services, and their certificates. */
#ifndef ORLOP_SCHEDULER_FEATURES_INGRESS_FEATURE_H
#define ORLOP_SCHEDULER_FEATURES_INGRESS_FEATURE_H

#include "scheduler/core/feature.h"

extern const struct feature ingress_feature;

method_handler api__route_set;
method_handler api__route_list;

#endif
