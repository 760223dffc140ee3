// SPDX-License-Identifier: Apache-2.0
/* The results of a task's latest health checks, for `inspect`. They are kept in memory only. */
#ifndef ORLOP_AGENT_HEALTH_PROBE_LOG_H
#define ORLOP_AGENT_HEALTH_PROBE_LOG_H

#include "agent/health/tail.h"

enum { PROBE_LOG_MAX = 5, PROBE_NO_EXIT_CODE = -1 }; /* as in Docker */

struct probe_result {
    int64_t started_unix_ms, ended_unix_ms;
    int exit_code;
    char output[TAIL_MAX + 1];
};

struct probe_log {
    uint32_t failing_streak;
    size_t n;
    struct probe_result results[PROBE_LOG_MAX]; /* oldest first */
};

#endif
