// SPDX-License-Identifier: Apache-2.0
/* Preconditions for swaps, shared by the leader and apply (apply_swap.c). A swap replaces an app's files in a
 * rollback, clone or move; see agent/snapshot/README.md. Event loop only. WHY may be NULL. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_SWAPS_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_SWAPS_H

#include "snaps.h"

enum { SWAPS_PROVEN_MS = 5000 }; /* how long the app must run before the old data is deleted */

/* Returns 0 if the tasks allow W to enter its next phase; otherwise -EAGAIN or -ENOMEM. */
must_use int swaps_may_advance(const struct state *s, const Orlop__Swap *w, int64_t now_ms,
                               struct err *why);
/* Whether W (may be NULL) is being undone and waits for containers to stop. That is irrevocable, so they may be
 * killed. */
bool swaps_undo_stops(const Orlop__Swap *w);
/* -EBUSY if a swap of APP has started and not yet installed its revision. */
must_use int swaps_check_none(const struct state *s, const char *app, struct err *why);
/* -EBUSY if a swap prevents the removal of APP. */
must_use int swaps_check_removal(const struct state *s, const char *app, struct err *why);
/* -EBUSY if an unfinished swap locks a tenant's VOLUME. */
must_use int swaps_check_volume(const struct state *s, const char *volume, struct err *why);
/* For apply: points the new task T at the files that a swap has prepared for it. */
must_use int swaps__order(const struct state *s, struct task *t);
/* Returns the value in VOLUMES for a volume that DEF mounts in SLOT, or NULL. */
void *swaps_mounts(const struct spec *p, const Orlop__Service *def, uint32_t slot,
                   const struct map *volumes);
/* The task of SLOT whose node has the container's files; NULL: none has had a node. */
const struct task *swaps_placed(const struct service *svc, uint32_t slot);
bool swaps_has_anonymous(const struct task *t); /* T or a predecessor has anonymous volumes */
/* SLOT must wait for the node on which a swap has put its files, even if that node cannot run it. */
bool swaps_needs_node(const struct service *svc, uint32_t slot);

#endif
