// SPDX-License-Identifier: Apache-2.0
/* Serves LOGS: merges tasks' log files (runtime/keeper/logfile.h) by time and streams them in batches. With follow,
 * the stream ends when all its tasks have ended. A slow client never blocks a container.
 * Runs on the event loop, one batch per iteration; the pool finds the tails. search.h filters the lines.
 * A tenant gets an eighth of LOGS_READERS_MAX, and viewers leave an eighth free. Above LOGS_HELD_BYTES of buffered
 * lines, a request of the tenant with the most is failed. */
#ifndef ORLOP_AGENT_LOGS_LOGS_H
#define ORLOP_AGENT_LOGS_LOGS_H

#include <uv.h>

#include "agent/logs/retention.h"
#include "proto/base/err.h"
#include "proto/bus/bus.h"

enum {
    LOGS_TASKS_MAX = 1024,
    LOGS_READERS_MAX = 4096, /* across all requests; under 1 KiB each while idle */
    LOGS_AWAKE_MAX = 64, /* active readers: 20 KiB more each (68 in a search), plus partial lines */
    LOGS_HELD_BYTES = 16 << 20,
    LOGS_REMOVED_BYTES = 64 << 20, /* deleted files that a tenant's readers may keep open */
    LOGS_BATCH_LINES = 256,
    LOGS_BATCH_STEPS = 2048, /* skipped entries before yielding to the loop */
    LOGS_BATCH_BYTES = 256 * 1024,
};

enum logs_task_state {
    LOGS_TASK_UNKNOWN, /* not of this node: the request is refused with ENOENT */
    LOGS_TASK_LIVE,    /* may still write, or start again */
    LOGS_TASK_ENDED,
};

struct logs_ops {
    enum logs_task_state (*task_state)(void *ctx, const char *task);
    /* Returns str_hash() of the container's name. */
    uint64_t (*container)(void *ctx, const char *task);
    const char *(*app)(void *ctx, const char *task); /* by its full name; "": not known */
    /* Finds the logs of deleted tasks. Called only if Q has selectors. */
    int (*select_retained)(void *ctx, const Orlop__LogsRequest *q, struct log_selection *ret);
};

struct logs;

/* STATE_DIR is copied, OPS is kept. */
must_use int logs_new(uv_loop_t *loop, const char *state_dir, const struct logs_ops *ops, void *ctx,
                      struct logs **ret);

/* Serve an opened stream of the method LOGS. */
void logs_open(struct logs *l, struct bus_stream *s, const uint8_t *body, size_t len);

/* Call when TASK changes state, so that streams following it can open its new log, or end. */
void logs_task_changed(struct logs *l, const char *task);

/* End all streams (-ESHUTDOWN to the peers); L frees itself in the loop turns that follow. Call it
 * before bus_close. */
void logs_close(struct logs *l);

#endif
