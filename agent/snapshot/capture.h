// SPDX-License-Identifier: Apache-2.0
/* Serves NODE_CAPTURE: takes this node's part of a snapshot (see README.md). Event loop only.
 * Containers are thawed if the leader does not confirm the freeze within CAPTURE_SILENT_MS, and always after
 * CAPTURE_FROZEN_MS. The `after` hook runs if no freeze is requested within CAPTURE_READY_MS. A cgroup must freeze
 * within CAPTURE_SILENT_MS, and a guest within CAPTURE_FROZEN_MS. */
#ifndef ORLOP_AGENT_SNAPSHOT_CAPTURE_H
#define ORLOP_AGENT_SNAPSHOT_CAPTURE_H

#include "agent/snapshot/internal.h"
#include "proto/bus/bus.h"

enum { CAPTURE_SILENT_MS = 5000, CAPTURE_FROZEN_MS = 30000, CAPTURE_READY_MS = 300000 };

void capture_handle_request(struct asnapshots *p, struct bus_stream *s, const uint8_t *body,
                            size_t len);
void captures_cancel(struct asnapshots *p); /* at shutdown */

#endif
