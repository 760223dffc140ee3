// SPDX-License-Identifier: Apache-2.0
/* Creates the subsystems that drive the task lifecycle, and connects their callbacks. Event loop only. */
#ifndef ORLOP_AGENT_WIRING_H
#define ORLOP_AGENT_WIRING_H

#include "agent/agent.h"

/* Creates the keeper client, view and session, with A as callback context. Needs core, network, ports and firewall. */
struct asession_ops;
must_use int wiring_new(struct agent *a, const struct asession_ops *ops);

#endif
