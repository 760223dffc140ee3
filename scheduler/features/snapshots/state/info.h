// SPDX-License-Identifier: Apache-2.0
/* Describes snapshots and locates their parts. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_INFO_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_INFO_H

#include "scheduler/features/snapshots/state/snaps.h"
#include "snapshot_api.pb-c.h"

/* The snapshot NAME of APP, which may be only a tenant's prefix. NULL: WHY says why not. */
const Orlop__Snap *snap_lookup(const struct state *s, const char *app, const char *name,
                               struct err *why);
/* In A, and borrowed from S. WHOLE: with its parts and images. NULL: out of memory. */
Orlop__SnapInfo *snap_info(struct arena *a, const struct state *s, const Orlop__Snap *m,
                           bool whole);
/* A node that is up and has the tree of P, if possible PREFERRED (may be NULL); NULL: there is none. */
const struct node *snap_live_node_with_part(const struct state *s, const Orlop__SnapPart *p,
                                            const struct node *preferred);
/* P held only a container's own files or memory, and no node has it any more. Its snapshot is used without it. */
bool snap_part_is_lost_but_optional(const struct state *s, const Orlop__SnapPart *p);
/* M has lost volume data, or all of its parts. */
bool snap_is_lost(const struct state *s, const Orlop__Snap *m);
/* NODE has all parts of M that are not omitted. */
bool snap_is_on(const struct state *s, const Orlop__Snap *m, const char *node);
/* M covers SERVICE, if its app had such a service. */
bool snap_covers(const Orlop__Snap *m, const char *service);
/* The node or object store TO has all of M. */
bool snap_has_copy(const struct state *s, const Orlop__Snap *m, const char *to);
/* Some volume data of M was taken on NODE, so a copy there does not protect it. */
bool snap_was_taken_on(const Orlop__Snap *m, const char *node);
/* A node that is up and has all of those; NULL: there is none. */
const struct node *snap_live_node_with_all_parts(const struct state *s, const Orlop__Snap *m);
/* The node of a scheduler, which is trusted with everything; NULL: none is up. */
const struct node *snap_pick_scheduler_node(const struct state *s);
/* -EHOSTDOWN, with the node and the remedy: none of the N HOLDERS of WHAT is reachable. */
int snap_fail_part_unavailable(const struct state *s, const char *what, const char *const *holders,
                               size_t n, struct err *why);
/* "volume shop_data", "the files of shop-web-1" */
const char *snap_describe_place(const char *app, const Orlop__SnapPlace *p,
                                char buf[static TENANT_FULL_MAX]);

static inline bool snap_is_memory(const Orlop__SnapPlace *p) {
    return p->kind == ORLOP__SNAP_PLACE__KIND__MEMORY;
}

#endif
