// SPDX-License-Identifier: Apache-2.0
/* agent/usage/hour.h - what the machine and each replica on it have taken in the last hour.
 *
 * Role     a ring of points for each app, service and slot, so that a line goes on over restarts and updates. It stays for an
 *          hour after its container, for the sums of its service.
 * Thread   one owner. Pure.
 * Limits   HOUR_ROWS of 2 KiB: numbers are kept to 1 in 2,000. Then the one goes that has ended first, of a tenant that has a quarter of them its own; while all
 *          run, a new one has gaps.
 */
#ifndef ORLOP_AGENT_USAGE_HOUR_H
#define ORLOP_AGENT_USAGE_HOUR_H

#include "proto/series.h"

/* One more: the scheduler's steps may end with the one before our newest. */
enum { HOUR_POINTS = SERIES_POINTS + 1, HOUR_ROWS = 4096 };

struct hour_point {
    int64_t v[SERIES_KINDS]; /* millionths of a core, bytes, bytes a second; SERIES_GAP */
};

struct hour {
    uint32_t step_ms;
    int64_t step; /* the newest: it ended at so many times STEP_MS */
    struct map rows;
};

void hour_fini(struct hour *h);

/* What is added from now on is of STEP. After a clock that was set back, what lies in the future is forgotten. */
void hour_begin_step(struct hour *h, int64_t step);
/* APP: its full name; "": the machine. Points of one step add up. */
void hour_add(struct hour *h, const char *app, const char *service, uint32_t slot,
              const struct hour_point *p);

/* End RET with series_fini. */
void hour_tell(const struct hour *h, const Orlop__UsageHistoryRequest *q, struct arena *a,
               struct series *ret);

#endif
