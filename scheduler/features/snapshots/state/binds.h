// SPDX-License-Identifier: Apache-2.0
/* Bind mounts in snapshots and swaps: their users, and the node that has them. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_BINDS_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_BINDS_H

#include "proto/base/str.h"
#include "proto/base/subpath.h"
#include "scheduler/state/data/bind_mounts.h"

static inline bool snap_is_bind(const Orlop__SnapPlace *p) {
    return p->kind == ORLOP__SNAP_PLACE__KIND__BIND;
}

/* DEF mounts the host path PATH, or something below it. */
bool binds_mounts_at_or_below(const Orlop__Service *def, const char *path);
/* The same, or DEF can write to PATH through a directory above it. */
bool binds_can_access_path(const Orlop__Service *def, const char *path);
/* The first part of SNAP that has the host path PATH, or NULL. */
const Orlop__SnapPart *binds_find_part(const Orlop__Snap *snap, const char *path);

/* -EBUSY if a container on N that does not belong to APP uses PATH. */
must_use int binds_check_unshared(const struct node *n, const char *app, const char *path,
                                  struct err *why);

/* Plans that SERVICE finds its bind mounts on N after the swap W. Allocates in A. */
void binds_plan_service_node(struct arena *a, Orlop__Swap *w, const char *service,
                             const struct node *n);
/* For apply: records the homes that W has planned, or reverts them if W is being undone. */
must_use int binds_record_service_nodes(struct state *s, const Orlop__Swap *w);
void binds_forget_service_nodes(struct state *s, const char *app);

#endif
