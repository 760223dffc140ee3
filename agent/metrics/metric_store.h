// SPDX-License-Identifier: Apache-2.0
/* Collects samples on the event loop, and adds them to metric files (metric_files.h) in the pool: once a minute, before a
 * query, and when the agent stops. A crash loses the samples of up to a minute. */
#ifndef ORLOP_AGENT_METRICS_METRIC_STORE_H
#define ORLOP_AGENT_METRICS_METRIC_STORE_H

#include "agent/core/core.h"
#include "agent/metrics/metric_files.h"
#include "proto/bus/bus.h"

struct metric_store;

/* Uses STATE/metrics/NAME. COLLECT (may be NULL) is called before each write, to add samples. NULL: out of memory. */
struct metric_store *metric_store_new(struct core *core, const char *name, enum node_limit limit,
                                      void (*collect)(void *ctx), void *ctx);
void metric_store_close(struct metric_store *m); /* NULL allowed */

/* A negative value is unknown. */
void metric_store_add(struct metric_store *m, struct metric_key key, int64_t time_ms,
                      const int64_t values[static METRIC_VALUES]);

/* Embedded at the start of a query from mem_zalloc, which has its response in ARENA. */
struct metric_query {
    struct arena arena;
    const char *app; /* as in metric_files_read */
    struct series_window window;
    metric_visit *visit; /* runs in the pool, with the query as its context */
    const ProtobufCMessage *response;
    void (*fini)(struct metric_query *q); /* may be NULL */
};

/* Responds to S, and frees Q. */
void metric_store_query(struct metric_store *m, struct metric_query *q, struct bus_stream *s);

#endif
