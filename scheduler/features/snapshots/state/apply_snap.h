// SPDX-License-Identifier: Apache-2.0
/* Handlers for the log entries of snapshots and swaps. Results are as in apply_internal.h. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_APPLY_SNAP_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_APPLY_SNAP_H

#include "scheduler/state/apply/apply_internal.h"

/* apply_snap.c */
int apply__snap_add(struct state *s, const Orlop__EntrySnapAdd *e, struct err *why);
int apply__snap_copy(struct state *s, const Orlop__EntrySnapCopy *e, struct err *why);
int apply__snap_verified(struct state *s, const Orlop__SnapVerification *e);
int apply__check_snap_removal(const struct state *s, const Orlop__SnapRemoveRequest *r,
                              struct err *why);
int apply__snap_remove(struct state *s, const Orlop__SnapRemoveRequest *r, struct err *why);
int apply__check_manifest(const Orlop__App *manifest, const char *app, struct err *why);
void apply__emit_app_event(struct state *s, enum change_kind kind, const char *app,
                           const char *text); /* APP may no longer exist */
/* Record that N has lost, or regained, the disk with its snapshot store. */
must_use int apply__snaps_on_disk_lost(struct state *s, const struct node *n);
must_use int apply__snaps_on_disk_found(struct state *s, const struct node *n);
/* apply_swap.c */
int apply__check_swap_request(const struct state *s, const Orlop__SwapBeginRequest *r,
                              struct err *why);
/* Checks that the app's swap W allows NEXT to begin. */
int apply__may_follow_swap(const struct state *s, const Orlop__Swap *w, const Orlop__Swap *next,
                           struct err *why);
int apply__swap_begin(struct state *s, const Orlop__SwapBeginRequest *r, struct err *why);
int apply__swap_step(struct state *s, const Orlop__EntrySwapStep *e, struct err *why);
/* Updates the swap of APP, which is being removed. VOLUMES: including its volumes. */
must_use int apply__end_swap_on_app_removal(struct state *s, const char *app, bool volumes);

#endif
