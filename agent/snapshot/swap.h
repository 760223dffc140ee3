// SPDX-License-Identifier: Apache-2.0
/* Serves NODE_SWAP: one step of a rollback, clone or move, for all its targets on this node. Fails with -EBUSY while
 * a task uses a target or the previous step is running. Event loop only. */
#ifndef ORLOP_AGENT_SNAPSHOT_SWAP_H
#define ORLOP_AGENT_SNAPSHOT_SWAP_H

#include "agent/snapshot/internal.h"
#include "proto/bus/bus.h"

void swap_handle_request(struct asnapshots *p, struct bus_stream *s, const uint8_t *body,
                         size_t len);
bool swap_is_running(const struct asnapshots *p, uint64_t id);
void swaps_cancel(struct asnapshots *p); /* at shutdown */

#endif
