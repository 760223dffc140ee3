// SPDX-License-Identifier: Apache-2.0
/* The API method table. Handlers reach it through `sched->methods`. */
#ifndef ORLOP_SCHEDULER_API_METHODS_H
#define ORLOP_SCHEDULER_API_METHODS_H

#include "method.h"

extern const struct methods api_methods;

#endif
