// SPDX-License-Identifier: Apache-2.0
/* agent/snapshot/sweep.h - NODE_SWEEP: trees and swaps go that the request does not name.
 *
 * Role     what comes into being behind the request stays. -EBUSY: something was in use; ask again.
 * Thread   [loop]
 */
#ifndef ORLOP_AGENT_SNAPSHOT_SWEEP_H
#define ORLOP_AGENT_SNAPSHOT_SWEEP_H

#include "agent/snapshot/part.h"
#include "proto/bus/bus.h"

void sweep_open(struct asnapshots *p, struct bus_stream *s, const uint8_t *body, size_t len);

#endif
