// SPDX-License-Identifier: Apache-2.0
/* For `orlop why`: the command that restores a service whose data is on a lost node. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_VERIFY_RESTORE_HINT_H
#define ORLOP_SCHEDULER_FEATURES_VERIFY_RESTORE_HINT_H

#include "scheduler/api/why.h"

/* Adds nothing if the data of SVC is available, or has no copy. */
void restore_hint(struct why *w, const struct service *svc);

#endif
