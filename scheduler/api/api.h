// SPDX-License-Identifier: Apache-2.0
/* Request dispatch for api.sock and the cluster port. Authorizes each request against the method table (method.h),
 * then forwards it to the leader, or decodes it and calls its handler. Loop thread only.
 * A decoded request may use API_BUDGET_BYTES, an unauthenticated one API_ANONYMOUS_BYTES. At most API_LOGS_MAX log
 * requests are open; when they buffer more than API_LOGS_BYTES, the slowest is closed. */
#ifndef ORLOP_SCHEDULER_API_H
#define ORLOP_SCHEDULER_API_H

#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "scheduler/core/sched.h"

enum {
    API_BUDGET_BYTES = 128 << 20,
    API_NAMES_MAX = 10000,       /* the maximum replicas of a service */
    API_TENANT_NAMES_MAX = 1000, /* the maximum services of an app */
    API_TENANT_BYTES =
        4 << 20, /* decoded request without a manifest; also for viewers and containers */
    API_VIEWER_BYTES = 1 << 20,     /* their fan-out requests, which every node buffers */
    API_HOOK_BYTES = 2 << 20,       /* the body of a Git server's webhook */
    API_ANONYMOUS_BYTES = 64 << 10, /* names and a key */
    API_LOGS_MAX = 256,
    API_LOGS_BYTES = 32 << 20,
    API_EVENTS_MAX = 512,    /* event readers; only tenants count */
    API_WATCHES_MAX = 4096,  /* open watches */
    API_HOLD_MAX_MS = 60000, /* longest wait of a status watch */
    API_HOLD_QUIET_MS = 200, /* minor changes are held back this long */
};

extern const struct bus_conn_ops api_conn_ops; /* ctx: struct sched */

/* If this scheduler is not the leader, fails STREAM with a retryable error and returns false. */
bool api__leads(const struct sched *s, struct bus_stream *stream);

#endif
