// SPDX-License-Identifier: Apache-2.0
/* Rate-limits each tenant's use of the worker's event loop, which all clients of a port share. A tenant gets an
 * eighth of the CPU time, and can spend recently unused time in a burst. Work is charged afterwards. While a tenant
 * is over the limit, new requests are rejected and running ones pause. Event loop only. scheduler/core/cpu_budget.h is
 * the scheduler's equivalent. */
#ifndef ORLOP_CLI_GATEWAY_SERVER_HTTP_RATE_LIMIT_H
#define ORLOP_CLI_GATEWAY_SERVER_HTTP_RATE_LIMIT_H

#include <stdint.h>

#include "proto/base/err.h"
#include "proto/model/tenant.h"

enum { HTTP_RATE_PARTS = 8, HTTP_RATE_SAVED_MS = 4000 };

#define HTTP_RATE_VIEWERS "@viewers"

/* GROUP, in all of these: a tenant, or HTTP_RATE_VIEWERS. "" is not measured. */
must_use int http_rate_admit(const char *group, int64_t now_ns, struct err *why); /* -EAGAIN */
bool http_rate_exceeded(const char *group, int64_t now_ns);
void http_rate_charge(const char *group, int64_t spent_ns, int64_t now_ns);

/* Measures one piece of work. GROUP is copied, since the work may free it. */
struct http_rate_work {
    char group[TENANT_NAME_MAX];
    int64_t began_ns;
};
void http_rate_start_cpu_timer(struct http_rate_work *w, const char *group);
void http_rate_charge_cpu_timer(const struct http_rate_work *w);

#endif
