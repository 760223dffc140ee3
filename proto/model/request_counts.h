// SPDX-License-Identifier: Apache-2.0
/* Request counters of a route, and the limits that agents and schedulers share. Pure. */
#ifndef ORLOP_PROTO_MODEL_REQUEST_COUNTS_H
#define ORLOP_PROTO_MODEL_REQUEST_COUNTS_H

#include "proto/codec/arena.h"
#include "traffic.pb-c.h"

enum {
    REQUEST_CLASSES = 6, /* no response, then 1xx to 5xx */
    REQUEST_CLASS_5XX = 5,
    REQUEST_BUCKETS = 12,   /* Prometheus' default latency buckets, and one for the rest */
    REQUEST_REVISIONS = 16, /* counted separately for each route */
    REQUEST_STEPS = 120,
    REQUEST_STEP_MS = 30000,
    ERROR_RATE_STEPS = 30, /* of a RouteErrorRate */
    ERROR_RATE_STEP_MS = 10000,
    REQUEST_TAIL_DEFAULT = 100,
    REQUEST_TAIL_MAX = 10000,
    REQUEST_TAIL_BYTES = 3 << 20, /* of the encoded records in one response */
};

struct request_counts {
    uint64_t statuses[REQUEST_CLASSES], latencies[REQUEST_BUCKETS];
    uint64_t latency_sum_ms, response_bytes;
};

/* The counts of a route's newest revisions. Revision 0 marks an unused element. */
struct revision_counts {
    uint64_t revision;
    int64_t last_ms;
    struct request_counts counts;
};

/* Nonstandard statuses above 599 count as 5xx, as RFC 9110 advises. */
static inline unsigned request_class(uint32_t status) {
    return status < 600 ? status / 100 : REQUEST_CLASS_5XX;
}

void request_counts_add(struct request_counts *c, uint32_t status, uint32_t latency_ms,
                        uint64_t bytes);
/* Adds M, which may be NULL or have lists of any length. */
void request_counts_merge(struct request_counts *c, const Orlop__RequestCounts *m);
/* The result borrows from C. NULL: out of memory. */
Orlop__RequestCounts *request_counts_encode(struct request_counts *c, struct arena *a);

/* Finds REVISION in V, which is sorted newest first, or inserts it and drops the oldest. NULL: it is 0, or too old. */
struct revision_counts *revision_counts_get(struct revision_counts v[static REQUEST_REVISIONS],
                                            uint64_t revision);
/* Sets OUT's revisions, which borrow from V. A failure marks A exhausted. */
void revision_counts_encode(struct revision_counts v[static REQUEST_REVISIONS], struct arena *a,
                            Orlop__RouteStats *out);

#endif
