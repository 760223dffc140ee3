// SPDX-License-Identifier: Apache-2.0
/* Deprecated: use core/method.h. */
#ifndef ORLOP_SCHEDULER_API_METHOD_H
#define ORLOP_SCHEDULER_API_METHOD_H

#include "scheduler/core/method.h"

#define method_find(all, number) ((void) (all), method_lookup(number))

#endif
