// SPDX-License-Identifier: Apache-2.0
/* A rate limiter: a token bucket that is stored as the time at which it is full again (the generic cell rate algorithm).
 * COST, BURST and NOW are times in one unit of the caller's choice, on a monotonic clock. For 10 requests per second and 50 at
 * once, a request costs 100 ms and the burst is 5000 ms. A zeroed limiter is full. */
#ifndef ORLOP_PROTO_BASE_RATELIMIT_H
#define ORLOP_PROTO_BASE_RATELIMIT_H

#include <stdint.h>

struct ratelimit {
    int64_t full_at;
};

/* Charges COST even beyond the burst, for work whose cost is known only afterwards. */
static inline void ratelimit_charge(struct ratelimit *r, int64_t cost, int64_t now) {
    r->full_at = (r->full_at > now ? r->full_at : now) + cost;
}

/* What is left of BURST; negative if more was charged. */
static inline int64_t ratelimit_left(const struct ratelimit *r, int64_t burst, int64_t now) {
    return r->full_at > now ? burst - (r->full_at - now) : burst;
}

/* The time until the charges are within BURST again; 0 if they are. */
static inline int64_t ratelimit_delay(const struct ratelimit *r, int64_t burst, int64_t now) {
    int64_t left = ratelimit_left(r, burst, now);
    return left < 0 ? -left : 0;
}

/* Charges COST only if it fits within BURST. */
static inline bool ratelimit_try(struct ratelimit *r, int64_t cost, int64_t burst, int64_t now) {
    if (ratelimit_left(r, burst, now) < cost) return false;
    ratelimit_charge(r, cost, now);
    return true;
}

#endif
