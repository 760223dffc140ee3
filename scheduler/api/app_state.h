// SPDX-License-Identifier: Apache-2.0
/* An app's state in one word, as `app ls` shows it. No I/O. */
#ifndef ORLOP_SCHEDULER_APP_STATE_H
#define ORLOP_SCHEDULER_APP_STATE_H

#include "describe.h"

/* "running", "stopped" (by a user, with nothing left running), "degraded" (a service or its update has failed or is
 * blocked), "deploying" or "removing". */
const char *describe_app_state(struct describe *d, const struct app *a);

#endif
