// SPDX-License-Identifier: Apache-2.0
/* Serves NODE_SWEEP: garbage-collects the snapshot trees and swaps that the request does not list, except those
 * created after it. -EBUSY means that something was in use; retry. Event loop only. */
#ifndef ORLOP_AGENT_SNAPSHOT_GC_H
#define ORLOP_AGENT_SNAPSHOT_GC_H

#include "agent/snapshot/internal.h"
#include "proto/bus/bus.h"

void snap_gc_handle_request(struct asnapshots *p, struct bus_stream *s, const uint8_t *body,
                            size_t len);

#endif
