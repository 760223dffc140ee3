// SPDX-License-Identifier: Apache-2.0
/* scheduler/snapshot/taking.h - the nodes of a choice are led through one capture, step by step.
 *
 * Role     writes nothing to the log: who wants the trees kept holds the sweeps of these nodes until a row names them.
 * Thread   [loop]. DONE is never called inside a call of this header.
 * See      agent/snapshot/README.md
 */
#ifndef ORLOP_SCHEDULER_SNAPSHOT_TAKING_H
#define ORLOP_SCHEDULER_SNAPSHOT_TAKING_H

#include "choice.h"
#include "scheduler/core/sched.h"

struct taking;

/* The last word. ERR->code 0: the choice's `snap` has its parts and its moment. */
typedef void (*taking_done)(void *ctx, const struct err *err);

/* C has nodes, and is borrowed until DONE or taking_cancel. ROOM_BYTES: UINT64_MAX, or what is left of a tenant's share. */
must_use int taking_begin(struct sched *s, struct choice *c, uint64_t room_bytes, taking_done done,
                          void *ctx, struct taking **ret, struct err *why);
const char *taking_awaits(const struct taking *t); /* a node that has not done the present step */
void taking_cancel(struct taking *t);              /* before DONE, which does not come then */

#endif
