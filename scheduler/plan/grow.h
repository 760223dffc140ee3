// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/grow.h - networks that have become too small for what is wanted of them.
 *
 * Role     before the tasks of an app are planned: they get their addresses of the larger network.
 * Thread   [loop]. Pure.
 */
#ifndef ORLOP_SCHEDULER_PLAN_GROW_H
#define ORLOP_SCHEDULER_PLAN_GROW_H

#include "plan.h"

/* Each network of A, its own or another's, as far as it can. P is full if one does. */
void plan__grow_networks(struct plan *p, const struct app *a);

#endif
