// SPDX-License-Identifier: Apache-2.0
/* agent/logs/forward.h - logging drivers syslog and journald: lines of this node's tasks, sent on.
 *
 * Role     follows a task's log files, as `orlop logs -f` does, and sends each line to the server
 *          that its service names. Container and keeper know nothing of it, and never wait: what
 *          the server does not take lies in the files, and goes on to be read by `orlop logs`.
 * Lasts    STATE/tasks/ID/sent says where the next agent goes on. It moves when the server's kernel
 *          has the bytes; after a broken connection, or a killed agent, they are sent again from
 *          there. So each line arrives at least once, as far as the transport tells (UDP does not).
 * Thread   [loop]: bounded reads and sends, one task a turn.
 * Owns     its connections, readers and handles.
 * Limits   one connection a task, made when there is a line; FORWARD_HELD_BYTES of lines a task
 *          while it waits. What was rotated away unsent is said, in the agent's log and to the
 *          server.
 */
#ifndef ORLOP_AGENT_LOGS_FORWARD_H
#define ORLOP_AGENT_LOGS_FORWARD_H

#include <stdbool.h>
#include <uv.h>

#include "agent.pb-c.h"
#include "runtime/base/err.h"

enum {
    FORWARD_PAUSE_MIN_MS = 250, /* before the next connection, doubling */
    FORWARD_PAUSE_MAX_MS = 15000,
    FORWARD_SETTLE_MS = 200,
    FORWARD_LAST_MS = 10000, /* a removed task's last lines have so long */
    FORWARD_HELD_BYTES = 4096,
};

struct log_forward_ops {
    bool (*may_write)(void *ctx, const char *task); /* it lives, or starts again */
    /* WHY its lines do not arrive, told once; "" = they do again. */
    void (*trouble)(void *ctx, const char *task, const char *why);
    void (*last_sent)(void *ctx, const char *task); /* the answer to log_forward_last */
};

struct log_forward; /* of one task */
struct log_forwards;

/* STATE_DIR is copied, OPS is kept. */
must_use int log_forwards_new(uv_loop_t *loop, const char *state_dir,
                              const struct log_forward_ops *ops, void *ctx,
                              struct log_forwards **ret);

/* The task, which people know as NAME, is there, or its state is another one now. Harmless for
 * those whose log stays here. *MEMBER begins as NULL and is set while something may have to be sent; it is
 * kept until then. */
void log_forward_look(struct log_forwards *l, struct log_forward **member,
                      const Orlop__TaskSpec *task, const char *name);

/* The files of the task whose member is F, and which has ended, are about to be removed. False: nothing of them waits to be
 * sent. True: last_sent() comes when it is, or after FORWARD_LAST_MS. */
must_use bool log_forward_last(struct log_forward *f);

/* Is something on its way to a server that is there? */
bool log_forwards_busy(const struct log_forwards *l);

/* What is not sent yet is the next agent's. L frees itself in the loop turns that follow. */
void log_forwards_close(struct log_forwards *l);

#endif
