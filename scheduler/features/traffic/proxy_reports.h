// SPDX-License-Identifier: Apache-2.0
/* Polls the route nodes with one method, and keeps the last response of each. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_TRAFFIC_PROXY_REPORTS_H
#define ORLOP_SCHEDULER_FEATURES_TRAFFIC_PROXY_REPORTS_H

#include "scheduler/fanout/node_call.h"

struct proxy_report {
    struct node_call *call;
    struct arena arena;
    const void *message; /* NULL: none yet */
    int64_t received_ms; /* monotonic */
};

/* Starts zeroed, and must not move. */
struct proxy_reports {
    struct map nodes; /* name -> struct proxy_report */
    struct node_call_ops ops;
};

/* Sends a request to each route node that has none pending. A failure only leaves a report old or missing. */
void proxy_reports_poll(struct proxy_reports *r, struct sched *s, uint32_t method,
                        const ProtobufCMessageDescriptor *response);
/* Cancels the requests and frees the reports. R stays usable. */
void proxy_reports_clear(struct proxy_reports *r);

#endif
