// SPDX-License-Identifier: Apache-2.0
/* proto/series.h - the answer of USAGE_HISTORY while it is added up: by a node of its containers, by the scheduler of its nodes.
 *
 * Role     a sum is that of those who have a number, and a gap where none has.
 * Thread   one owner. Pure.
 * Limits   SERIES_MAX series; the answer says when there would be more.
 */
#ifndef ORLOP_PROTO_SERIES_H
#define ORLOP_PROTO_SERIES_H

#include "metrics.pb-c.h"
#include "proto/arena.h"
#include "runtime/base/map.h"

enum {
    SERIES_POINTS = 240,
    SERIES_STEP_MS = 15000,
    SERIES_MAX = 500,
    SERIES_BYTES = 8 << 20, /* an arena that has room for all of them */
    SERIES_GAP = -1,
};
enum series_kind { SERIES_CPU, SERIES_MEMORY, SERIES_RECEIVED, SERIES_SENT, SERIES_KINDS };

struct series {
    Orlop__UsageHistoryAnswer answer;
    const Orlop__UsageHistoryRequest *request;
    struct arena *arena;
    struct map named;
    size_t points;
    size_t most; /* series; SERIES_MAX, unless it is lowered */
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

/* The series that NAME counts for, by what the request says; made when it is new. NULL: there is no room for it. */
Orlop__UsageSeries *series_for(struct series *s, struct series_name name);
int64_t *series_list(const Orlop__UsageSeries *one, enum series_kind kind);
void series_add(int64_t *sum, int64_t value);

/* Add what NODE has answered, as far as it lies in the steps of S. False: its steps are of another length. */
bool series_merge(struct series *s, const Orlop__UsageHistoryAnswer *m, const char *node);

#endif
