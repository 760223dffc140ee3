// SPDX-License-Identifier: Apache-2.0
/* A swap replaces an app's files in a rollback, clone or move. Until it ends, it locks the app and
 * its volumes, and pins replicas to the nodes that have their files. Apply and placement read swaps
 * here; only scheduler/features/snapshots changes them. Event loop only. WHY may be NULL. */
#ifndef ORLOP_SCHEDULER_STATE_SWAP_LOCKS_H
#define ORLOP_SCHEDULER_STATE_SWAP_LOCKS_H

#include "state.h"

/* The swap of APP, a qualified name, or NULL. */
const Orlop__Swap *snaps_find_app_swap(const struct state *s, const char *app);
/* Iterates like map_next(), oldest first. */
const Orlop__Swap *snaps_next_swap(const struct state *s, size_t *pos);

static inline bool snaps_swap_is_over(const Orlop__Swap *w) {
    return w->phase >= ORLOP__SWAP__PHASE__DONE;
}

/* Whether W keeps its services stopped. */
static inline bool snaps_swap_holds(const Orlop__Swap *w) {
    return w &&
           (w->phase == ORLOP__SWAP__PHASE__STOPPING || w->phase == ORLOP__SWAP__PHASE__SWAPPING);
}

bool snaps_swap_includes_service(const Orlop__Swap *w, const char *service);
const char *snaps_swap_kind_name(const Orlop__Swap *w); /* "rollback", "clone" or "move" */

/* --- locks --- */

/* The unfinished swap that locks a tenant's VOLUME, or NULL. The quota counts restorable data by the volume's
 * location record, so the record must stay, and the volume must not be recreated meanwhile. */
const Orlop__Swap *snaps_swap_of_volume(const struct state *s, const char *volume);
/* Whether W (may be NULL) is being undone and waits for containers to stop. That is irrevocable, so they may be
 * killed. */
bool swaps_is_undo_stopping_tasks(const Orlop__Swap *w);
/* -EBUSY if a swap of APP has started and not yet installed its revision. */
must_use int swaps_check_none_in_progress(const struct state *s, const char *app, struct err *why);
/* -EBUSY if a swap prevents the removal of APP. */
must_use int swaps_check_removal(const struct state *s, const char *app, struct err *why);
/* -EBUSY if an unfinished swap locks a tenant's VOLUME. */
must_use int swaps_check_volume(const struct state *s, const char *volume, struct err *why);

/* --- pins --- */

/* The node where a swap has left the files for the next task of SLOT; NULL: none has. */
const struct node *snaps_swap_node(const struct state *s, const struct service *svc, uint32_t slot);
bool swaps_has_anonymous(const struct task *t); /* T or a predecessor has anonymous volumes */
/* For apply: points the new task T at the files that a swap has prepared for it. */
must_use int swaps__tag_task_with_swap(const struct state *s, struct task *t);

/* T or its last predecessor that has had a node; NULL: there is none, or a user has removed it. */
const struct task *swaps_last_assigned(const struct task *t);
/* SLOT is to start again after a restore, or after a swap that was undone or aborted. A cordon must not prevent that. */
bool swaps_will_restart_slot(const struct service *svc, uint32_t slot);

#endif
