// SPDX-License-Identifier: Apache-2.0
/* agent/network/silent.h - published ports on which nothing listens in the container.
 *
 * Role     from the start of an attempt looks who listens in its network namespace, until each TCP port
 *          that its service publishes or routes to has been listened on: -> REC_EV_PORTS. Whoever shares that
 *          namespace may be the one. Holds no policy.
 * Thread   [loop]. It looks in the pool: that takes as long as the containers of the node have listeners.
 * Limits   the pause between two looks doubles from SILENT_FIRST_MS to SILENT_PAUSE_MAX_MS.
 */
#ifndef ORLOP_AGENT_NETWORK_SILENT_H
#define ORLOP_AGENT_NETWORK_SILENT_H

#include "agent/core/core.h"

enum { SILENT_FIRST_MS = 25, SILENT_PAUSE_MAX_MS = 60000 };

/* T has become RUNNING; its row is kept until silent_unwatch, which is harmless when T is not watched. */
void silent_watch(struct core *core, struct task *t);
void silent_unwatch(struct task *t);

/* Pure: PORT was found. */
void silent__hear(struct task_ports *p, uint32_t port, bool loopback);

#endif
