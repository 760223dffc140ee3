// SPDX-License-Identifier: Apache-2.0
/* The source of a move: streams volumes and container files to the new node without a local copy
 * (runtime/snapshot/live.h). The index and the latest result are in the swap's directory, and are removed with it. */
#ifndef ORLOP_AGENT_SNAPSHOT_LIVE_H
#define ORLOP_AGENT_SNAPSHOT_LIVE_H

#include "agent/snapshot/sources.h"
#include "proto/bus/bus.h"
#include "runtime/snapshot/pack.h"

/* Sends SOURCES for the swap MOVE, and saves the resulting trees. Blocks; runs in the transfer's thread. */
must_use int snap_live_send_current_files(const struct paths *paths, uint64_t move,
                                          struct snap_sources *sources, struct snapstore_pipe pipe,
                                          const atomic_bool *cancel, struct err *err);
/* Responds on S with those trees. [loop] */
must_use int snap_live_respond_with_result(const struct paths *paths, uint64_t move,
                                           struct bus_stream *s, struct err *err);

#endif
