// SPDX-License-Identifier: Apache-2.0
/* Binds the API methods of the core to their handlers. Features bind their own (core/feature.h). */
#ifndef ORLOP_SCHEDULER_METHODS_H
#define ORLOP_SCHEDULER_METHODS_H

#include "scheduler/core/method.h"

extern const struct method_binding sched_core_methods[];

#endif
