// SPDX-License-Identifier: Apache-2.0
/* The syslog and journald log drivers. They follow a task's log files, so a slow server never blocks the container
 * or the keeper.
 * The cursor in STATE/tasks/ID/sent advances when the server's kernel acknowledges the data, and sending resumes
 * there after a failure. Delivery is at least once, except over UDP. Lines lost to rotation are reported to the
 * server and in the agent's log.
 * Runs on the event loop, one task per iteration. Each task connects on demand and buffers FORWARD_HELD_BYTES while
 * it waits. */
#ifndef ORLOP_AGENT_LOGS_FORWARD_H
#define ORLOP_AGENT_LOGS_FORWARD_H

#include <uv.h>

#include "agent.pb-c.h"
#include "proto/base/err.h"

enum {
    FORWARD_PAUSE_MIN_MS = 250, /* reconnect back-off, doubling */
    FORWARD_PAUSE_MAX_MS = 15000,
    FORWARD_SETTLE_MS = 200,
    FORWARD_LAST_MS = 10000, /* time to flush a removed task's log */
    FORWARD_HELD_BYTES = 4096,
};

struct log_forward_ops {
    bool (*may_write)(void *ctx, const char *task); /* it is running or will restart */
    /* Reports a delivery failure once. WHY is "" on recovery. */
    void (*trouble)(void *ctx, const char *task, const char *why);
    void (*last_sent)(void *ctx, const char *task); /* completes log_forward_flush */
};

struct log_forward; /* of one task */
struct log_forwards;

/* STATE_DIR is copied, OPS is kept. */
must_use int log_forwards_new(uv_loop_t *loop, const char *state_dir,
                              const struct log_forward_ops *ops, void *ctx,
                              struct log_forwards **ret);

/* Call when TASK (display name NAME) appears or changes state; a no-op for local log drivers. *MEMBER starts as
 * NULL, is set while lines may need sending, and must stay valid for that long. */
void log_forward_update(struct log_forwards *l, struct log_forward **member,
                        const Orlop__TaskSpec *task, const char *name);

/* Flushes an exited task's log before its removal. Returns false if nothing is pending; otherwise last_sent()
 * follows within FORWARD_LAST_MS. */
must_use bool log_forward_flush(struct log_forward *f);

/* True while data is being sent to a reachable server. */
bool log_forwards_busy(const struct log_forwards *l);

/* Frees L asynchronously. The next agent sends the remaining lines. */
void log_forwards_close(struct log_forwards *l);

#endif
