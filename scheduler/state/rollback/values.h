// SPDX-License-Identifier: Apache-2.0
/* Gives an earlier definition of a service the current values of what its Compose file does not state itself. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_ROLLBACK_VALUES_H
#define ORLOP_SCHEDULER_STATE_ROLLBACK_VALUES_H

#include "scheduler/state/release/draft.h"

/* DEF is a service of D, and borrows from CURRENT. Sets its secrets, the settings that come from variables and env files,
 * and a replica count that the file has not changed. */
void values_keep(struct draft *d, Orlop__Service *def, const struct spec *current);

#endif
