// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/swaps.h - what a swap waits for among the tasks, as leader and apply both ask it.
 *
 * Thread   [loop]. Pure. WHY may be NULL.
 * See      agent/snapshot/README.md; apply_swap.c
 */
#ifndef ORLOP_SCHEDULER_STATE_SWAPS_H
#define ORLOP_SCHEDULER_STATE_SWAPS_H

#include "snaps.h"

enum { SWAPS_PROVEN_MS = 5000 }; /* so long the new state runs before the old one goes */

/* 0: as far as tasks go, the phase of W is over. Else -EAGAIN, or -ENOMEM. */
must_use int swaps_may_go_on(const struct state *s, const Orlop__Swap *w, int64_t now_ms,
                             struct err *why);
/* W (may be NULL) is being undone, and waits for containers to end. Nothing calls that off, so they may be killed. */
bool swaps_undo_stops(const Orlop__Swap *w);
/* -EBUSY: one of APP is between its beginning and its revision. */
must_use int swaps_check_none(const struct state *s, const char *app, struct err *why);
/* The same: APP cannot be removed just now. */
must_use int swaps_check_removal(const struct state *s, const char *app, struct err *why);
/* -EBUSY: VOLUME is a tenant's, and a swap has it that is not over. */
must_use int swaps_check_volume(const struct state *s, const char *volume, struct err *why);
/* T is new: it is told of the files that wait for it. For apply. */
must_use int swaps__order(const struct state *s, struct task *t);
/* What VOLUMES has under the name of one that DEF of P mounts in SLOT; NULL: it mounts none of them. */
void *swaps_mounts(const struct spec *p, const Orlop__Service *def, uint32_t slot,
                   const struct map *volumes);
/* The task of SLOT whose node has the container's files; NULL: none has had a node. */
const struct task *swaps_placed(const struct service *svc, uint32_t slot);
bool swaps_has_anonymous(const struct task *t); /* volumes, or one before it has */
/* SLOT must wait for the node on which a swap has put its files, even if that node cannot run it. */
bool swaps_needs_node(const struct service *svc, uint32_t slot);

#endif
