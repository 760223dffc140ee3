// SPDX-License-Identifier: Apache-2.0
/* The image methods. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_HANDLERS_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_HANDLERS_H

#include "scheduler/core/feature.h"

extern const struct method_binding images_methods[];

#endif
