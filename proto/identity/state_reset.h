// SPDX-License-Identifier: Apache-2.0
/* Resets a node's stored state after it joins another cluster. The scheduler and the agent each discard their store
 * at their next start. A marker file per process in STATE/cluster makes this safe against power loss. Thread-safe;
 * blocks. */
#ifndef ORLOP_PROTO_IDENTITY_STATE_RESET_H
#define ORLOP_PROTO_IDENTITY_STATE_RESET_H

#include "proto/base/paths.h"

/* Creates the markers in DIR (STATE/cluster). Call before writing the new identity. */
must_use int state_reset_write_markers(const char *dir, struct err *err);
/* Performs a pending reset. WHO is "scheduler" (STATE/raft) or "agent" (STATE/agent and the WireGuard key). The
 * caller holds its lock and has not opened its store. */
must_use int state_reset_apply(const struct paths *p, const char *who, struct err *err);

#endif
