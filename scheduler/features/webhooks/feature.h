// SPDX-License-Identifier: Apache-2.0
/* The webhooks feature: delivers events to HTTP endpoints. */
#ifndef ORLOP_SCHEDULER_FEATURES_WEBHOOKS_FEATURE_H
#define ORLOP_SCHEDULER_FEATURES_WEBHOOKS_FEATURE_H

#include "scheduler/core/feature.h"

extern const struct feature webhooks_feature;

#endif
