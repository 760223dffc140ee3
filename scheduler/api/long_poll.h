// SPDX-License-Identifier: Apache-2.0
/* Long polling: a request is answered when its subject changes, its timeout expires or the leader
 * changes. Loop thread only. */
#ifndef ORLOP_SCHEDULER_API_LONG_POLL_H
#define ORLOP_SCHEDULER_API_LONG_POLL_H

#include "proto/base/timer.h"
#include "watch_limit.h"

struct long_poll;

struct long_poll_ops {
    size_t size; /* of the caller's struct, which begins with a struct long_poll */
    bool (*changed)(const struct long_poll *p);
    void (*respond)(const struct long_poll *p);
};

struct long_poll {
    const struct long_poll_ops *ops;
    struct sched *sched;
    struct bus_stream *stream;
    char app[TENANT_FULL_MAX];
    bool quiet_over; /* API_HOLD_QUIET_MS have passed, so minor changes may count too */

    struct sched_waiter waiter;
    struct watch_slot slot;
    struct timer timer;
    uint32_t remaining_ms; /* of the timeout, after the quiet period */
    bool expired, answered;
};

/* Returns the caller's struct, which is freed with STREAM. NULL: STREAM has failed. */
void *long_poll_new(struct sched *s, struct bus_stream *stream, const char *app,
                    const struct long_poll_ops *ops);
/* Responds at once if the subject has changed already. */
void long_poll_start(struct long_poll *p, uint32_t timeout_ms);

#endif
