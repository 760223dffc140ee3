// SPDX-License-Identifier: Apache-2.0
/* Fair shares and rate limits for tenants. One tenant must leave capacity for the others, and all tenants together
 * for administrators. Any thread. */
#ifndef ORLOP_SCHEDULER_STATE_SHARES_H
#define ORLOP_SCHEDULER_STATE_SHARES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* One tenant may use an eighth of MAX, and all tenants three quarters. */
static inline size_t shares_one(size_t max) {
    return max / 8;
}
static inline size_t shares_all(size_t max) {
    return max - max / 4;
}

/* Limits work to 10% of the event loop: each turn is followed by a pause nine times as long. */
struct shares_turns {
    int64_t free_ns; /* clock_mono_ns */
};
static inline bool shares_has_turn(const struct shares_turns *t, int64_t now_ns) {
    return now_ns >= t->free_ns;
}
static inline void shares_took_turn(struct shares_turns *t, int64_t from_ns, int64_t to_ns) {
    t->free_ns = to_ns + 9 * (to_ns - from_ns);
}

/* A token bucket for event loop time. The cost of work is known only afterwards, so the next piece waits until the
 * debt is repaid. */
enum { SHARES_TIME_SAVED_MS = 2000 };
struct shares_time {
    int64_t paid_ns; /* clock_mono_ns */
};
static inline void shares_time_take(struct shares_time *t, int64_t cost_ns, int64_t now_ns) {
    int64_t idle = now_ns - SHARES_TIME_SAVED_MS * INT64_C(1000000);
    t->paid_ns = (t->paid_ns > idle ? t->paid_ns : idle) + cost_ns;
}
static inline int64_t shares_time_wait_ms(const struct shares_time *t, int64_t now_ns) {
    return t->paid_ns > now_ns ? (t->paid_ns - now_ns + 999999) / 1000000 : 0;
}

/* A token bucket for a tenant's requests, with a burst of SHARES_SAVED_S seconds. */
enum { SHARES_SAVED_S = 10 };
struct shares_requests {
    int64_t paid_ns; /* clock_mono_ns: tokens are spent up to this time */
    int64_t second;
    uint32_t asked, asked_before; /* in that second, and in the one before */
};
/* Takes COST tokens, at most A_SECOND * SHARES_SAVED_S. Returns false if the rate limit is exceeded. */
static inline bool shares_take_tokens(struct shares_requests *r, uint32_t a_second, uint32_t cost,
                                      int64_t now_ns) {
    const int64_t s = 1000000000;
    int64_t idle = now_ns - SHARES_SAVED_S * s;
    int64_t paid = (r->paid_ns > idle ? r->paid_ns : idle) + cost * s / a_second;
    if (paid > now_ns) return false;
    r->paid_ns = paid;
    return true;
}
/* Adds COST (may be 0) to the statistics, and returns the count for the last full second. */
static inline uint32_t shares_count(struct shares_requests *r, uint32_t cost, int64_t now_ns) {
    int64_t second = now_ns / 1000000000;
    if (second != r->second) {
        r->asked_before = second == r->second + 1 ? r->asked : 0;
        r->asked = 0;
        r->second = second;
    }
    r->asked += cost;
    return r->asked_before;
}

#endif
