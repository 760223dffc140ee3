// SPDX-License-Identifier: Apache-2.0
#include "wait.h"

struct wait wait_start(uint32_t timeout_s, int64_t now_ms) {
    return (struct wait){.timeout_at_ms = timeout_s ? now_ms + (int64_t) timeout_s * 1000 : 0};
}

enum wait_result wait_check(struct wait *w, bool blocked, int64_t now_ms) {
    if (w->timeout_at_ms) return now_ms >= w->timeout_at_ms ? WAIT_TIMED_OUT : WAIT_CONTINUE;
    if (!blocked)
        w->give_up_at_ms = 0;
    else if (!w->give_up_at_ms)
        w->give_up_at_ms =
            now_ms + (w->blocked_limit_s ? (int64_t) w->blocked_limit_s * 1000 : WAIT_BLOCKED_MS);
    return blocked && now_ms >= w->give_up_at_ms ? WAIT_BLOCKED : WAIT_CONTINUE;
}

uint32_t wait_long_poll_ms(const struct wait *w, int64_t now_ms) {
    int64_t end_ms = w->timeout_at_ms ? w->timeout_at_ms : w->give_up_at_ms;
    if (!end_ms || end_ms - now_ms > WAIT_POLL_MS) return WAIT_POLL_MS;
    return end_ms > now_ms ? (uint32_t) (end_ms - now_ms) : 0;
}
