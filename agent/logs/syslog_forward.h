// SPDX-License-Identifier: Apache-2.0
/* Forwards the logs of all tasks to the cluster's syslog server, independently of their log drivers (forward.h).
 * It follows the log files, so a slow server blocks neither the container nor the keeper. Tasks take turns in filling
 * the node's queue (syslog_sender.h). The cursor in STATE/tasks/ID/syslog advances on delivery, and the next agent
 * resumes there. A loss that cannot be counted sets `dropped_more`, also in the next agent (syslog_loss.h). Event loop only. */
#ifndef ORLOP_AGENT_LOGS_SYSLOG_FORWARD_H
#define ORLOP_AGENT_LOGS_SYSLOG_FORWARD_H

#include <uv.h>

#include "agent.pb-c.h"
#include "proto/base/err.h"

struct syslog_forward_ops {
    bool (*may_write)(void *ctx, const char *task); /* it is running or will restart */
    void (*flushed)(void *ctx, const char *task);   /* completes syslog_forward_flush */
};

struct syslog_forward;

/* STATE_DIR and SERVER are copied, OPS is borrowed. */
must_use int syslog_forward_new(uv_loop_t *loop, const char *state_dir,
                                const Orlop__SyslogServer *server,
                                const struct syslog_forward_ops *ops, void *ctx,
                                struct syslog_forward **ret);
/* Reconnects if SERVER differs from the current one. -ESTALE: it has another start time, and needs a new forwarder. */
must_use int syslog_forward_set_server(struct syslog_forward *f, const Orlop__SyslogServer *server);
/* Call when TASK (display name NAME) appears or changes state. */
void syslog_forward_follow(struct syslog_forward *f, const Orlop__TaskSpec *task, const char *name);
/* Call before the log of the exited TASK is deleted. If it returns true, flushed() follows. Lines that are not queued
 * within FORWARD_LAST_MS are dropped. */
must_use bool syslog_forward_flush(struct syslog_forward *f, const Orlop__TaskSpec *task,
                                   const char *name);
/* Borrowed until control returns to the loop. NULL: the first connection attempt has no result yet. */
Orlop__SyslogReport *syslog_forward_report(struct syslog_forward *f);
bool syslog_forward_is_busy(
    const struct syslog_forward *f); /* lines are pending, and the server is not failing */
/* Frees F, which may be NULL. IS_SETTING_GONE: calls flushed() for the pending flushes first. Otherwise the agent is
 * exiting, and this may block for a second. */
void syslog_forward_close(struct syslog_forward *f, bool is_setting_gone);

#endif
