// SPDX-License-Identifier: Apache-2.0
/* Batches lines for request_log.h, and writes and prunes it in the thread pool. If the disk is full or too slow, lines
 * are dropped with a warning. Event loop only. */
#ifndef ORLOP_AGENT_TRAFFIC_LOG_WRITER_H
#define ORLOP_AGENT_TRAFFIC_LOG_WRITER_H

#include "agent/core/core.h"
#include "agent/traffic/meters.h"

struct log_writer {
    struct core *core;
    char path[PATHS_FULL_MAX];
    struct timer timer;
    struct map pending; /* app -> struct buf */
    size_t pending_bytes;
    uint64_t dropped; /* lines, since the last warning */
    bool busy, failing;

    /* The job's, while it is busy. */
    struct map batch;
    size_t unpruned_bytes;
    int64_t prune_at_ms;
    int result;
};

void log_writer_init(struct log_writer *w, struct core *core);
void log_writer_add(struct log_writer *w, const struct request_owner *owner, struct span line);
/* Call with no jobs running. Blocks to write the pending lines. */
void log_writer_close(struct log_writer *w);

#endif
