// SPDX-License-Identifier: Apache-2.0
/* Aggregates time series for a USAGE_HISTORY response: over containers on a node, and over nodes in the scheduler. A
 * sum skips missing samples, and is a gap if all are missing. The response is marked if it exceeds SERIES_MAX
 * series. Not thread-safe. */
#ifndef ORLOP_PROTO_MODEL_SERIES_H
#define ORLOP_PROTO_MODEL_SERIES_H

#include "metrics.pb-c.h"
#include "proto/base/map.h"
#include "proto/codec/arena.h"

enum {
    SERIES_POINTS = 240,
    SERIES_STEP_MS = 15000,
    SERIES_MAX = 500,
    SERIES_BYTES = 8 << 20, /* arena size for SERIES_MAX series */
    SERIES_GAP = -1,
};
enum series_kind { SERIES_CPU, SERIES_MEMORY, SERIES_RECEIVED, SERIES_SENT, SERIES_KINDS };

struct series {
    Orlop__UsageHistoryAnswer answer;
    const Orlop__UsageHistoryRequest *request;
    struct arena *arena;
    struct map named;
    size_t points;
    size_t most; /* series limit; SERIES_MAX unless lowered */
};

struct series_name {
    const char *app, *service, *node;
    uint32_t slot;
};

/* SERIES_STEP_MS, or ORLOP_TEST_HISTORY_MS. */
uint32_t series_step_ms(void);
/* How many steps Q asks for. */
size_t series_points(const Orlop__UsageHistoryRequest *q, uint32_t step_ms);

/* POINTS steps, of which the last ends at LAST times STEP_MS. Q and A are borrowed. */
void series_init(struct series *s, const Orlop__UsageHistoryRequest *q, struct arena *a,
                 uint32_t step_ms, int64_t last, size_t points);
void series_fini(struct series *s);

/* Finds or creates the series for NAME under the request's grouping. NULL: a limit is reached. */
Orlop__UsageSeries *series_for(struct series *s, struct series_name name);
int64_t *series_list(const Orlop__UsageSeries *one, enum series_kind kind); /* the samples */
void series_add(int64_t *sum, int64_t value);

/* Adds the part of NODE's response that is within the time range of S. False: its step length differs. */
bool series_merge(struct series *s, const Orlop__UsageHistoryAnswer *m, const char *node);

#endif
