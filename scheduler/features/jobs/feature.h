// SPDX-License-Identifier: Apache-2.0
/* The jobs feature: services that run on a schedule. */
#ifndef ORLOP_SCHEDULER_FEATURES_JOBS_FEATURE_H
#define ORLOP_SCHEDULER_FEATURES_JOBS_FEATURE_H

#include "scheduler/core/feature.h"

enum { JOBS_TENANT_RUNS = 8 }; /* started per second and app of a tenant */

extern const struct feature jobs_feature;

method_handler api__job_list;

#endif
