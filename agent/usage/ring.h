// SPDX-License-Identifier: Apache-2.0
/* One hour of metrics for the node and each replica, in ring buffers. A series is keyed by app, service and slot, so
 * it spans restarts and updates, and it outlives its container by an hour. No I/O or locking.
 * There are at most USAGE_RING_ROWS series of 2 KiB, with a precision of 1 in 2,000. When full, the series that ended
 * first is evicted; a tenant with a quarter of them evicts its own. If all are live, a new series has gaps. */
#ifndef ORLOP_AGENT_USAGE_RING_H
#define ORLOP_AGENT_USAGE_RING_H

#include "proto/model/series.h"

/* One extra point, because the scheduler's range may end one step earlier. */
enum { USAGE_RING_POINTS = SERIES_POINTS + 1, USAGE_RING_ROWS = 4096 };

struct usage_ring_point {
    int64_t v[SERIES_KINDS]; /* millionths of a core, bytes, bytes a second; SERIES_GAP */
};

struct usage_ring {
    uint32_t step_ms;
    int64_t step; /* the latest step, which ended at step * step_ms */
    struct map rows;
};

void usage_ring_fini(struct usage_ring *h);

/* Starts STEP. If the clock was set back, drops the points that are now in the future. */
void usage_ring_begin_step(struct usage_ring *h, int64_t step);
/* APP is a full name, or "" for the node. Points within one step are summed. */
void usage_ring_add(struct usage_ring *h, const char *app, const char *service, uint32_t slot,
                    const struct usage_ring_point *p);

/* Free RET with series_fini. */
void usage_ring_query(const struct usage_ring *h, const Orlop__UsageHistoryRequest *q,
                      struct arena *a, struct series *ret);

#endif
