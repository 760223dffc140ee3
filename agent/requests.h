// SPDX-License-Identifier: Apache-2.0
/* Dispatches the scheduler's requests to this node (LOGS, EXEC, TASK_USAGE, IMAGE_*), and serves VOLUME_*. Runs on
 * the event loop, with blocking work in the thread pool. */
#ifndef ORLOP_AGENT_REQUESTS_H
#define ORLOP_AGENT_REQUESTS_H

#include "agent/agent.h"
#include "proto/bus/bus.h"

must_use int requests_new(struct agent *a); /* creates the log and exec services; needs a->klink */
void requests_close(struct agent *a);       /* call before closing a->klink and a->bus */

void requests_open(struct agent *a, struct bus_stream *s, uint32_t method, const uint8_t *body,
                   size_t len);

/* Starts, reconfigures or stops the forwarder for the cluster's syslog server, according to the stored setting. */
void requests_apply_syslog_setting(struct agent *a);

#endif
