// SPDX-License-Identifier: Apache-2.0
/* Per-tenant request rate limit. Writes and large requests count as several. Measured
 * CPU time is also limited (core/cpu_budget.h). Administrators acting for a tenant are exempt. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_TENANTS_REQUEST_LIMIT_H
#define ORLOP_SCHEDULER_FEATURES_TENANTS_REQUEST_LIMIT_H

#include "scheduler/api/scope.h"
#include "scheduler/core/cpu_budget.h"

enum {
    REQUEST_LIMIT_WRITE_COST = 10,
    REQUEST_LIMIT_BYTES = 64 << 10 /* each counts as one more request */,
    REQUEST_LIMIT_BURST_S = 10
};

/* -EAGAIN: the rate limit is exceeded. Also emits an event, at most once a minute. */
must_use int request_limit_admit(struct sched *s, const struct scope *q, bool changes,
                                 struct err *why);
uint32_t request_limit_of(const Orlop__Tenant *t); /* per second */
uint32_t request_limit_used_last_second(struct sched *s,
                                        const char *tenant); /* in the last whole second */
void request_limit_fini(struct sched *s);

#endif
