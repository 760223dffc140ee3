// SPDX-License-Identifier: Apache-2.0
/* Plans the growth of networks that have too few addresses. Runs before an app's tasks are planned. Pure. */
#ifndef ORLOP_SCHEDULER_PLAN_GROW_H
#define ORLOP_SCHEDULER_PLAN_GROW_H

#include "plan.h"

/* Grows the networks that A uses, as far as possible. Marks P full if any grows. */
void plan__grow_networks(struct plan *p, const struct app *a);

#endif
