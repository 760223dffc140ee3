// SPDX-License-Identifier: Apache-2.0
/* Rate limit for certificate requests, each of which costs a signature on the loop thread and a log entry. Allows
 * CERT_LIMIT_ALL per second in total and CERT_LIMIT_ONE per member or tenant, with a burst of 10 s. A rejected member keeps its
 * current certificate. No I/O. */
#ifndef ORLOP_SCHEDULER_CLUSTER_CERT_LIMIT_H
#define ORLOP_SCHEDULER_CLUSTER_CERT_LIMIT_H

#include "proto/base/map.h"
#include "proto/base/ratelimit.h"

enum {
    CERT_LIMIT_ALL = 50,
    CERT_LIMIT_ONE = 2,
    CERT_LIMIT_BURST_S = 10,
    CERT_LIMIT_ROWS_MAX = 4096
};

struct cert_limit {
    struct ratelimit all;
    struct map rows; /* caller -> struct ratelimit */
    int64_t look_ns; /* earliest next purge of idle rows */
};

/* Counts one request of WHO. False: over the limit. */
bool cert_limit_admits(struct cert_limit *p, const char *who, int64_t now_ns);
void cert_limit_fini(struct cert_limit *p);

#endif
