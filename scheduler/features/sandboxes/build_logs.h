// SPDX-License-Identifier: Apache-2.0
/* The output of template builds. Only the leader has it; the next one reads it from the guest again. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_BUILD_LOGS_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_BUILD_LOGS_H

#include "scheduler/state/state.h"

/* Starts zeroed. */
struct build_logs {
    struct map by_template; /* ID -> struct build_log */
    size_t bytes;
};

/* TEXT is untrusted. What exceeds the limits is dropped, and the log says so. */
void build_logs_append(struct build_logs *all, const char *id, const char *text, size_t len,
                       int64_t now_ms);
/* Adds the complete lines from number FIRST to TO, in A. */
void build_logs_read(const struct build_logs *all, const char *id, size_t first, struct arena *a,
                     Orlop__SandboxBuildStatus *to);
void build_logs_expire(struct build_logs *all, const struct state *s, int64_t now_ms);
void build_logs_fini(struct build_logs *all);

#endif
