// SPDX-License-Identifier: Apache-2.0
/* agent/snapshot/swap.h - NODE_SWAP: one step of a swap, for all its places on this node.
 *
 * Role     -EBUSY: not now, as a task still has a place, or an earlier request of the swap is not over.
 * Thread   [loop]
 */
#ifndef ORLOP_AGENT_SNAPSHOT_SWAP_H
#define ORLOP_AGENT_SNAPSHOT_SWAP_H

#include "agent/snapshot/part.h"
#include "proto/bus/bus.h"

void swap_open(struct asnapshots *p, struct bus_stream *s, const uint8_t *body, size_t len);
bool swap_is_at_work(const struct asnapshots *p, uint64_t id);
void swaps_cancel(struct asnapshots *p); /* the agent is about to end */

#endif
