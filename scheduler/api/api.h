// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/api.h - what CLI and agents may ask on api.sock and the cluster's port.
 *
 * Role     the door: holds each request against its row (method.h), passes it on to the leader or decodes it,
 *          and calls the handler.
 * Thread   [loop].
 * Limits   API_BUDGET_BYTES a decoded request, API_STRANGER_BYTES one that needs no certificate;
 *          API_LOGS_MAX requests for logs at a time, API_LOGS_BYTES that wait for their clients:
 *          then the slowest of them is ended. The peer must be root or our own user.
 */
#ifndef ORLOP_SCHEDULER_API_H
#define ORLOP_SCHEDULER_API_H

#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "scheduler/core/sched.h"

enum {
    API_BUDGET_BYTES = 128 << 20,
    API_NAMES_MAX = 10000, /* as many replicas as a service may have */
    API_TENANT_NAMES_MAX =
        1000, /* of services and containers: as many services as an app may have */
    API_TENANT_BYTES =
        4
        << 20, /* decoded, of a request without an app in it, of viewers and containers too: some are kept for long */
    API_ONLOOKER_BYTES = 1 << 20,  /* the same, of what these two ask all nodes: each keeps it */
    API_STRANGER_BYTES = 64 << 10, /* names and a key */
    API_LOGS_MAX = 256,
    API_LOGS_BYTES = 32 << 20,
    API_EVENTS_MAX = 512,    /* of tenants; others are not counted */
    API_HELD_MAX = 4096,     /* requests that wait for news */
    API_HOLD_MAX_MS = 60000, /* a status request that waits for news */
    API_HOLD_QUIET_MS = 200, /* it is spared what nobody waits for so long */
};

extern const struct bus_conn_ops api_conn_ops; /* ctx: struct sched */

/* False: no more, and STREAM has failed so that its client asks the next leader. */
bool api__leads(const struct sched *s, struct bus_stream *stream);

#endif
