// SPDX-License-Identifier: Apache-2.0
/* A timer on a libuv loop that needs no close callback. A zeroed timer is inactive. An inactive timer owns nothing, so its
 * owner may be freed right after timer_stop, also inside the callback. An active timer must not be moved. Loop thread only. */
#ifndef ORLOP_PROTO_BASE_TIMER_H
#define ORLOP_PROTO_BASE_TIMER_H

#include <stdint.h>
#include <uv.h>

typedef void timer_fn(void *ctx);

struct timer {
    uv_timer_t *handle; /* while active */
    timer_fn *fn;
    void *ctx;
    bool repeats;
    bool background; /* set before starting: the timer does not keep the loop running */
};

/* Calls FN(CTX) once after DELAY_MS (negative counts as 0), in place of an earlier start. The timer is inactive during the
 * call. Aborts if its small handle cannot be allocated, as no caller could continue without its timeout. */
void timer_start(struct timer *t, uv_loop_t *loop, int64_t delay_ms, timer_fn *fn, void *ctx);
/* The same, and then every INTERVAL_MS until it is stopped. */
void timer_repeat(struct timer *t, uv_loop_t *loop, int64_t delay_ms, int64_t interval_ms,
                  timer_fn *fn, void *ctx);
/* The loop must run once more before it is closed, to release the handle. */
void timer_stop(struct timer *t);

static inline bool timer_active(const struct timer *t) {
    return t->handle != NULL;
}

#endif
