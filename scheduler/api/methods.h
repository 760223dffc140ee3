// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/methods.h - all methods of the API. Handlers, which the table knows, find it as `sched->methods`.
 *
 * Thread   [any].
 */
#ifndef ORLOP_SCHEDULER_API_METHODS_H
#define ORLOP_SCHEDULER_API_METHODS_H

#include "method.h"

extern const struct methods api_methods;

#endif
