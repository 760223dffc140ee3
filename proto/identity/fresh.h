// SPDX-License-Identifier: Apache-2.0
/* proto/identity/fresh.h - a machine that has joined another cluster begins anew.
 *
 * Role     what scheduler and agent have stored is of the cluster before: each forgets it at its next
 *          start, when nobody else works on it. A file in STATE/cluster per process says that it is
 *          due, so that a machine that loses power in between goes on there.
 * Thread   [any]; blocks.
 */
#ifndef ORLOP_PROTO_IDENTITY_FRESH_H
#define ORLOP_PROTO_IDENTITY_FRESH_H

#include "runtime/base/paths.h"

/* DIR: STATE/cluster. Before the new identity is written there. */
must_use int fresh_mark(const char *dir, struct err *err);
/* WHO: "scheduler" (STATE/raft) or "agent" (STATE/agent, and its key for WireGuard), which holds its lock and has opened nothing. */
must_use int fresh_begin(const struct paths *p, const char *who, struct err *err);

#endif
