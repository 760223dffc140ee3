// SPDX-License-Identifier: Apache-2.0
/* Creates the subsystems that drive the task lifecycle, and connects their callbacks. Event loop only. */
#ifndef ORLOP_AGENT_WIRING_H
#define ORLOP_AGENT_WIRING_H

#include "agent/agent.h"

struct asession_ops;
/* Creates A's container monitor client (klink), ingress proxy manager (routes), network configuration (view) and
 * session with the leader. A's core, kernel, ports and firewall must already be set up. OPS has the session's
 * callbacks, such as for acknowledged heartbeats; they get A as their context. */
must_use int wiring_create_components(struct agent *a, const struct asession_ops *ops);

#endif
