// SPDX-License-Identifier: Apache-2.0
/* Decides which logs of replaced containers to keep, and which of them a request reads. No I/O.
 * An expired log leaves a marker, so that a search can report the gap. */
#ifndef ORLOP_AGENT_LOGS_RETENTION_H
#define ORLOP_AGENT_LOGS_RETENTION_H

#include "history.pb-c.h"
#include "proto/base/disk.h"
#include "proto/model/logging.h"

enum {
    RETENTION_LOGS_MAX = 4096,
    RETENTION_MARKERS_MAX = 1024,
    RETENTION_TENANT_DIVISOR = 10, /* of its disk quota */
    RETENTION_TASK_MAX = 64,
    RETENTION_NAME_MAX = 256,
};

enum retention_state { RETENTION_KEPT, RETENTION_EXPIRED, RETENTION_DELETED };

struct retained_log {
    char task[RETENTION_TASK_MAX];
    Orlop__RetainedLog *info;
    struct disk_usage usage;
    enum retention_state state, on_disk;
};

/* Advances the states of the N logs in V, and sorts V. DISK may be all zeros if unknown. -ENOMEM. */
must_use int retention_plan(struct retained_log **v, size_t n, int64_t now_ms, uint64_t max_bytes,
                            struct disk_space disk);

struct selected_log {
    char task[RETENTION_TASK_MAX], name[RETENTION_NAME_MAX];
    uint64_t revision;
    int64_t last_ns;
};

/* Starts zeroed; the caller frees V. It holds the newest LOGGING_SEARCH_MAX matches. */
struct log_selection {
    struct selected_log *v;
    size_t n;
    int64_t expired_ns, skipped_ns; /* as in LogBatch */
};

/* Adds LOG if Q's selectors match it and Q does not list its task. -ENOMEM. */
must_use int retention_select_if_matching(const Orlop__LogsRequest *q,
                                          const struct retained_log *log, struct log_selection *s);

#endif
