// SPDX-License-Identifier: Apache-2.0
/* agent/snapshot/capture.h - NODE_CAPTURE: this node's share of a snapshot.
 *
 * Thread   [loop]
 * Limits   containers go on when the leader has not said for CAPTURE_SILENT_MS that all stand still, or after CAPTURE_STILL_MS
 *          whatever is left to copy; `after` runs when it has not asked for the freeze within CAPTURE_READY_MS.
 *          A cgroup has CAPTURE_SILENT_MS to freeze, a guest CAPTURE_STILL_MS to stand still.
 * See      README.md
 */
#ifndef ORLOP_AGENT_SNAPSHOT_CAPTURE_H
#define ORLOP_AGENT_SNAPSHOT_CAPTURE_H

#include "agent/snapshot/part.h"
#include "proto/bus/bus.h"

enum { CAPTURE_SILENT_MS = 5000, CAPTURE_STILL_MS = 30000, CAPTURE_READY_MS = 300000 };

void capture_open(struct asnapshots *p, struct bus_stream *s, const uint8_t *body, size_t len);
void captures_cancel(struct asnapshots *p); /* the agent is about to end */

#endif
