// SPDX-License-Identifier: Apache-2.0
/* Moves what a client says about its Compose files into the manifest that it deploys. For admission only. */
#ifndef ORLOP_SCHEDULER_STATE_ADMISSION_ORIGINS_H
#define ORLOP_SCHEDULER_STATE_ADMISSION_ORIGINS_H

#include "scheduler/state/state.h"

/* Edits the services of R, and empties its `origins`. A service keeps a count from `scale` if R names none. -ENOMEM. */
must_use int origins_admit(const struct state *s, Orlop__AppApplyRequest *r);

#endif
