// SPDX-License-Identifier: Apache-2.0
/* Decides when a command stops waiting for the cluster. Slow work (a pull, a migration, a grace period) has no time
 * limit. A blocker (scheduler/api/blocker.h) ends the wait after WAIT_BLOCKED_MS. An explicit timeout replaces that
 * rule. No I/O: the caller passes CLOCK_MONOTONIC. */
#ifndef ORLOP_CLI_CLIENT_WAIT_H
#define ORLOP_CLI_CLIENT_WAIT_H

#include <stdint.h>

enum {
    WAIT_BLOCKED_MS = 10000, /* outlasts a leader election or the restart of an agent */
    WAIT_POLL_MS = 3000,     /* a new blocker does not always end a long poll */
};

/* Zeroed: no timeout. */
struct wait {
    int64_t timeout_at_ms; /* 0: none */
    int64_t give_up_at_ms; /* 0: not blocked */
    uint32_t
        blocked_limit_s; /* instead of WAIT_BLOCKED_MS, for work that may itself take any time */
};

enum wait_result { WAIT_CONTINUE, WAIT_BLOCKED, WAIT_TIMED_OUT };

/* TIMEOUT_S: 0 if the user gave none. */
struct wait wait_start(uint32_t timeout_s, int64_t now_ms);
/* Call with each status that shows unfinished work. */
enum wait_result wait_check(struct wait *w, bool blocked, int64_t now_ms);
/* How long the scheduler may hold the next status request. */
uint32_t wait_long_poll_ms(const struct wait *w, int64_t now_ms);

#endif
