// SPDX-License-Identifier: Apache-2.0
/* Limits open watches (long-polling requests), because the loop checks each of them in every iteration: API_WATCHES_MAX
 * in total, with shares for each tenant and for all tenants (shares.h). Loop thread only. */
#ifndef ORLOP_SCHEDULER_API_WATCH_LIMIT_H
#define ORLOP_SCHEDULER_API_WATCH_LIMIT_H

#include "proto/model/tenant.h"
#include "scheduler/core/sched.h"

struct watch_slot {
    struct list link;
    struct tenant_id tenant; /* the tenant charged for it */
};

/* Registers a watch on APP, a full name. -EAGAIN: too many are open. */
must_use int watch_limit_acquire(struct sched *s, struct watch_slot *p, const char *app,
                                 struct err *why);
void watch_limit_release(struct watch_slot *p);

#endif
