// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/shares.h - how much of what all clients share may tenants take?
 *
 * Role     the decisions alone, without the tables. One tenant leaves room to the others, and all of them together
 *          leave some to the administrators.
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_SCHEDULER_STATE_SHARES_H
#define ORLOP_SCHEDULER_STATE_SHARES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Of MAX places one tenant may take an eighth, all of them three quarters. */
static inline size_t shares_one(size_t max) {
    return max / 8;
}
static inline size_t shares_all(size_t max) {
    return max - max / 4;
}

/* The time of the loop, on which everybody waits: after a turn it is free for nine times as long as that took. */
struct shares_turns {
    int64_t free_ns; /* clock_mono_ns */
};
static inline bool shares_has_turn(const struct shares_turns *t, int64_t now_ns) {
    return now_ns >= t->free_ns;
}
static inline void shares_took_turn(struct shares_turns *t, int64_t from_ns, int64_t to_ns) {
    t->free_ns = to_ns + 9 * (to_ns - from_ns);
}

/* The time of the loop for one kind of work: one part of so many, and what was not used of that lately, at once. What a piece of
 * work takes is known afterwards, so the next one waits until that is paid. */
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

/* What a tenant asks: so many requests a second, and what it did not ask for a while later, at once. */
enum { SHARES_SAVED_S = 10 };
struct shares_requests {
    int64_t paid_ns; /* clock_mono_ns: until when what was asked has used its room */
    int64_t second;
    uint32_t asked, asked_before; /* in that second, and in the one before */
};
/* COST: as many as it counts for, at most A_SECOND times SHARES_SAVED_S. False: there is no room for it now. */
static inline bool shares_ask(struct shares_requests *r, uint32_t a_second, uint32_t cost,
                              int64_t now_ns) {
    const int64_t s = 1000000000;
    int64_t idle = now_ns - SHARES_SAVED_S * s;
    int64_t paid = (r->paid_ns > idle ? r->paid_ns : idle) + cost * s / a_second;
    if (paid > now_ns) return false;
    r->paid_ns = paid;
    return true;
}
/* For people: COST more; 0: only look. Returns what was asked in the last whole second. */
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
