// SPDX-License-Identifier: Apache-2.0
/* Preconditions for swaps, shared by the leader and apply (apply_swap.c). A swap replaces an app's files in a
 * rollback, clone or move; see agent/snapshot/README.md. Event loop only. WHY may be NULL. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_SWAPS_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_SWAPS_H

#include "scheduler/state/data/data_mounts.h"
#include "snaps.h"

enum { SWAPS_PROVEN_MS = 5000 }; /* how long the app must run before the old data is deleted */

/* Returns 0 if the tasks allow W to enter its next phase; otherwise -EAGAIN or -ENOMEM. */
must_use int swaps_check_can_advance(const struct state *s, const Orlop__Swap *w, int64_t now_ms,
                                     struct err *why);
/* Returns the value in VOLUMES for a volume that DEF mounts in SLOT, or NULL. */
void *swaps_lookup_mounted_volume(const struct spec *p, const Orlop__Service *def, uint32_t slot,
                                  const struct map *volumes);
/* No container of SLOT has started on the files that W has prepared, and one still may. */
bool swaps_restored_files_are_unused(const Orlop__Swap *w, const struct service *svc,
                                     uint32_t slot);
/* A user has stopped all containers of SVC, which may be NULL. */
bool swaps_service_was_stopped(const struct service *svc);
bool swaps_starts_service(const Orlop__Swap *w, const char *service);
/* W is a move or a failover, which starts only the services in `only`. */
static inline bool swaps_relocates(const Orlop__Swap *w) {
    return w->kind == ORLOP__SWAP__KIND__MOVE || w->failover;
}
/* The node that still has the files of VOLUME from before the move W, or NULL. */
const char *swaps_node_with_previous_copy(const Orlop__Swap *w, const char *volume);
/* The node to which W has moved data that an undo can still get from the source, or NULL. */
const char *swaps_unproven_target(const Orlop__Swap *w);
/* W has put the data of a cluster restore or a standby in place. An undo would leave the app without any. */
bool swaps_is_irreversible(const struct state *s, const Orlop__Swap *w);

#endif
