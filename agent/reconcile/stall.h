// SPDX-License-Identifier: Apache-2.0
/* Timers run before I/O. When the agent continues after a stall, such as SIGSTOP or swapping, a deadline can therefore expire
 * while the response that it waits for is unread. */
#ifndef ORLOP_AGENT_RECONCILE_STALL_H
#define ORLOP_AGENT_RECONCILE_STALL_H

#include <stdint.h>

/* If the deadline is noticed late, leaves time to read the response. It does so once, so that a busy agent still times out. */
static inline void stall_extend_deadline(int64_t *deadline_ms, bool *extended, int64_t now_ms) {
    enum { LATE_MS = 100, READ_RESPONSE_MS = 1000 };
    if (*extended || now_ms - *deadline_ms <= LATE_MS) return;
    *deadline_ms = now_ms + READ_RESPONSE_MS;
    *extended = true;
}

#endif
