// SPDX-License-Identifier: Apache-2.0
/* An app's status for the scheduler's own use, so that features judge a deployment as `up` does. Loop thread only. */
#ifndef ORLOP_SCHEDULER_API_STATUS_H
#define ORLOP_SCHEDULER_API_STATUS_H

#include "scheduler/core/sched.h"

typedef void (*app_status_reader)(void *ctx, const Orlop__AppStatusAnswer *status);

/* Calls READ with the status of APP, without tasks and without values that may be secret. -ENOMEM. */
must_use int app_status_read(struct sched *s, const char *app, app_status_reader read, void *ctx);

#endif
