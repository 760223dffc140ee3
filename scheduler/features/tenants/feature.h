// SPDX-License-Identifier: Apache-2.0
/* The tenants feature: tenant methods, request limits and admission of apps. */
#ifndef ORLOP_SCHEDULER_FEATURES_TENANTS_FEATURE_H
#define ORLOP_SCHEDULER_FEATURES_TENANTS_FEATURE_H

#include "scheduler/core/feature.h"

extern const struct feature tenants_feature;

method_handler api__tenant_list;

#endif
