// SPDX-License-Identifier: Apache-2.0
/* Plans the swap (swapper.h) that moves a service to another node, with the app's services that share a volume or
 * namespace with it. Fills are source and destination pairs; precopy.h adds their trees. `only` lists the services to
 * start; the others have exited and are only held. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_MOVE_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_MOVE_H

#include "scheduler/features/snapshots/state/snaps.h"
#include "snapshot_api.pb-c.h"

enum { MOVE_HINT_MAX = 256 };

/* Fills RET's `swap`, except its ID, in A and borrowing from S. */
must_use int move_plan(struct arena *a, const struct state *s, const Orlop__ServiceMoveRequest *q,
                       Orlop__SwapBeginRequest *ret, struct err *why);
/* A message suffix that suggests `orlop move` for T; "" if a move would not help. */
const char *move_format_command_hint(const struct task *t, char buf[static MOVE_HINT_MAX]);

/* The task of SLOT that has the container's files of KIND, or NULL. That need not be the newest one, which may belong to
 * a rejected release. */
const struct task *move_source_task(const struct service *svc, uint32_t slot,
                                    Orlop__SnapPlace__Kind kind);

#endif
