// SPDX-License-Identifier: Apache-2.0
/* Aggregates time series for a USAGE_HISTORY response: over containers on a node, and over nodes in the scheduler. A
 * sum skips missing samples, and is a gap if all are missing. The response is marked if it exceeds the limit of
 * series. Not thread-safe. */
#ifndef ORLOP_PROTO_MODEL_SERIES_H
#define ORLOP_PROTO_MODEL_SERIES_H

#include "metrics.pb-c.h"
#include "proto/base/map.h"
#include "proto/codec/arena.h"

enum {
    SERIES_POINTS = 240,
    SERIES_STEP_MS = 15000,
    SERIES_MAX = 4000,
    SERIES_TOTAL_POINTS =
        1000 * (SERIES_POINTS + 1), /* of a response; they fit into one message with any values */
    SERIES_BYTES = 12 << 20,        /* arena size for a full response */
    SERIES_GAP = -1,
};
enum {
    SERIES_LONG_STEP_MS = 5 * 60 * 1000,
    SERIES_LONG_HOURS = 30 * 24,
    SERIES_LONG_STEPS = SERIES_LONG_HOURS * 12,
    SERIES_LONG_POINTS = 120, /* of a response */
};

/* A part of the 30-day history. Steps are times in units of SERIES_LONG_STEP_MS. */
struct series_window {
    int64_t first;        /* the step at which the first point begins */
    int64_t since, until; /* the first and last step to report */
    int64_t factor;       /* steps in a point */
    size_t points;        /* the last one is in progress */
    uint32_t step_ms;     /* of a point */
};

/* The last HOURS, limited to SERIES_LONG_HOURS, without the steps that began before SINCE_MS. */
struct series_window series_window_of(uint32_t hours, int64_t now_ms, int64_t since_ms);

enum series_kind { SERIES_CPU, SERIES_MEMORY, SERIES_RECEIVED, SERIES_SENT, SERIES_KINDS };

struct series {
    Orlop__UsageHistoryAnswer answer;
    const Orlop__UsageHistoryRequest *request;
    struct arena *arena;
    struct map named;
    size_t points;
    size_t most; /* series limit; series_max_for() unless lowered */
};

struct series_name {
    const char *app, *service, *node;
    uint32_t slot;
};

/* SERIES_STEP_MS, or ORLOP_TEST_HISTORY_MS. */
uint32_t series_step_ms(void);
/* How many steps Q asks for. */
size_t series_point_count(const Orlop__UsageHistoryRequest *q, uint32_t step_ms);

/* How many series of POINTS steps a response can have. */
size_t series_max_for(size_t points);

/* POINTS steps, of which the last ends at LAST times STEP_MS. Q and A are borrowed. */
void series_init(struct series *s, const Orlop__UsageHistoryRequest *q, struct arena *a,
                 uint32_t step_ms, int64_t last, size_t points);
/* The same for a Q with `hours`. */
void series_init_window(struct series *s, const Orlop__UsageHistoryRequest *q, struct arena *a);
void series_fini(struct series *s);

/* Finds or creates the series for NAME under the request's grouping. NULL: a limit is reached. */
Orlop__UsageSeries *series_get_or_create(struct series *s, struct series_name name);
int64_t *series_values_of_kind(const Orlop__UsageSeries *one,
                               enum series_kind kind); /* the samples */
void series_add_saturating(int64_t *sum, int64_t value);

/* Adds the part of NODE's response that is within the time range of S. False: its step length differs. */
bool series_merge(struct series *s, const Orlop__UsageHistoryAnswer *m, const char *node);

#endif
