// SPDX-License-Identifier: Apache-2.0
/* Combines two definitions of a service. DEF belongs to the draft, and borrows from the other one. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_ROLLBACK_SERVICE_PARTS_H
#define ORLOP_SCHEDULER_STATE_ROLLBACK_SERVICE_PARTS_H

#include "scheduler/state/release/draft.h"

/* Gives DEF the code that it has in TARGET: its images, commands and configs. That code may need variables and secrets
 * that were removed since, so DEF gets those too. */
void service_parts_use_code(struct draft *d, Orlop__Service *def, const struct spec *target);
bool service_parts_code_differs(const struct spec_service *now, const struct spec_service *old);
/* Gives DEF the volumes and writable host paths that it has in CURRENT. */
void service_parts_use_data(struct draft *d, Orlop__Service *def, const struct spec *current);

#endif
