// SPDX-License-Identifier: Apache-2.0
/* Detects published or ingress TCP ports that have no listener in the container's network namespace. It polls until
 * each has had one, and reports by REC_EV_PORTS. The interval doubles from SILENT_FIRST_MS to SILENT_PAUSE_MAX_MS.
 * Call on the event loop. Polls run in the pool, as their cost grows with the node's listeners. */
#ifndef ORLOP_AGENT_NETWORK_LISTEN_CHECK_H
#define ORLOP_AGENT_NETWORK_LISTEN_CHECK_H

#include "agent/core/core.h"

enum { SILENT_FIRST_MS = 25, SILENT_PAUSE_MAX_MS = 60000 };

/* Call when T becomes RUNNING. T must stay allocated until silent_unwatch, which is idempotent. */
void silent_watch(struct core *core, struct task *t);
void silent_unwatch(struct task *t);

/* Records a listener on PORT. */
void silent__hear(struct task_ports *p, uint32_t port, bool loopback);

#endif
