// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/app_state.h - the state of an app in one word, as `app ls` shows it.
 *
 * Thread   [loop]. Pure.
 */
#ifndef ORLOP_SCHEDULER_APP_STATE_H
#define ORLOP_SCHEDULER_APP_STATE_H

#include "describe.h"

/* "running", "stopped" (by people, and nothing else of it runs), "degraded" (a service or its update has failed,
 * or is blocked), "deploying", "removing" */
const char *describe_app_state(struct describe *d, const struct app *a);

#endif
