// SPDX-License-Identifier: Apache-2.0
/* Tables of app snapshots, swaps (rollbacks, clones and moves) and their manifests. See agent/snapshot/README.md.
 * Rows are messages of proto/schema/snapshot.proto. A manifest is stored once, by digest, while a row refers to it. Tenants
 * get shares (shares.h) of snaps_max(), SWAPS_MAX and SNAPS_BYTES. Event loop only; -ENOMEM is fatal. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_SNAPS_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_SNAPS_H

#include <string.h>

#include "scheduler/state/swap_locks.h"
#include "snap_index.h"

enum {
    SNAPS_MAX = 32768,
    SNAPS_MAX_BEFORE = 4096, /* up to state version 9 */
    SNAPS_TENANT_MAX = 64,
    SNAPS_BYTES = 64 << 20, /* rows and manifests: packed, and snaps_manifest_overhead_bytes() */
    SNAPS_PARTS_MAX = 2048, /* per snapshot */
    SNAPS_FILLS_MAX = 3 * SNAPS_PARTS_MAX, /* per swap */
    SNAPS_FORMER_DISKS_MAX = 4,            /* per node and part */
    SNAPS_NAME_MAX = 160,
    SNAPS_DIGEST_MAX = 65,
    SWAPS_MAX = 256,
    STANDBYS_MAX = 1000,
    STANDBY_KEY_MAX = 2 * TENANT_FULL_MAX,
};

/* NAME: "<tenant>@<name>", as APP is "<tenant>@<app>". NULL: there is none. */
const Orlop__Snap *snaps_find(const struct state *s, const char *name);
const Orlop__App *snaps_manifest(const struct state *s, const char *digest);
/* As map_next; the oldest first. */
const Orlop__Snap *snaps_next(const struct state *s, size_t *pos);
const Orlop__Snap *snaps_next_of_app(const struct state *s, const char *app, size_t *pos);
const Orlop__Snap *snaps_next_in(const struct state *s, enum snap_subset subset, size_t *pos);
const Orlop__App *snaps_next_manifest(const struct state *s, size_t *pos);
/* Skips the manifests to which only automatic snapshots refer. */
const Orlop__App *snaps_next_requested_manifest(const struct state *s, size_t *pos);
size_t snaps_max(const struct state *s);

/* The latest test restore of APP, or NULL. */
const Orlop__SnapVerification *snaps_verification(const struct state *s, const char *app);

/* The records of standby copies: standbys.h. */
const char *snaps_standby_key(const char *app, const char *service,
                              char buf[static STANDBY_KEY_MAX]);
const Orlop__Standby *snaps_standby(const struct state *s, const char *app, const char *service);
const Orlop__Standby *snaps_next_standby(const struct state *s, size_t *pos);
size_t snaps_count_standbys(const struct state *s);
must_use int snaps_check_standby(const Orlop__Standby *m, struct err *why);

/* Usage by the tenant of OF, by all tenants, and in total. */
struct snaps_uses {
    struct snaps_use own, tenants, all;
};
struct snaps_uses snaps_sum_usage(const struct state *s, const char *of);
/* The same, without the snapshots of sandboxes, which have limits of their own. */
struct snaps_uses snaps_sum_limited_usage(const struct state *s, const char *of);
/* The memory charged for a tenant's decoded MANIFEST (may be NULL), beyond its packed size. */
size_t snaps_manifest_overhead_bytes(const Orlop__App *manifest);
/* The size of the tenant's revision that W will keep for an undo. It is charged from the start. */
size_t snaps_undo_manifest_bytes(const struct state *s, const Orlop__Swap *w);
uint64_t snaps_file_bytes(const Orlop__Snap *m); /* includes directory listings */

/* P is a volume or a bind mount. A container can start without its own files or its memory. */
static inline bool snaps_is_volume_data(const Orlop__SnapPlace *p) {
    return p->kind == ORLOP__SNAP_PLACE__KIND__VOLUME || p->kind == ORLOP__SNAP_PLACE__KIND__BIND ||
           p->kind == ORLOP__SNAP_PLACE__KIND__ANONYMOUS;
}

/* Orlop has taken M of removed containers (removed_keep.h). `snapshot prune` deletes it. */
static inline bool snap_is_automatic(const Orlop__Snap *m) {
    return m->of_removal && !m->imported;
}

bool snaps_is_tree_digest(const char *hex);
must_use int snaps_check(const Orlop__Snap *m, struct err *why);
must_use int snaps_check_swap(const Orlop__Swap *m, struct err *why);

/* In a part's node list, "NODE/STORE" denotes a former disk of NODE. It matches no node, so it gets no requests. The
 * last few are kept, since an unmounted disk can return. */
static inline bool snaps_is_former_disk(const char *holder) {
    return strchr(holder, '/') != NULL;
}
bool snaps_is_former_disk_of(const char *holder, const char *node);

/* Pops a node that may hold unreferenced snapshot data; false if none. This queue is not replicated. */
bool snaps_pop_node_needing_gc(struct state *s, char ret[static TENANT_FULL_MAX]);

/* For apply*.c. M is copied, and may borrow from the row that it replaces. */
must_use int snaps__set(struct state *s, const Orlop__Snap *m);
must_use int snaps__delete(struct state *s, const char *name);
must_use int snaps__set_swap(struct state *s, const Orlop__Swap *m); /* and the services' `held` */
void snaps__delete_swap(struct state *s, const char *app);
must_use int snaps__set_verification(struct state *s, const Orlop__SnapVerification *m);
void snaps__delete_verification(struct state *s, const char *app);
must_use int snaps__set_standby(struct state *s, const Orlop__Standby *m);
must_use int snaps__delete_standby(struct state *s, const Orlop__Standby *m);
must_use int snaps__queue_node_for_gc(struct state *s, const char *node);
/* Stores APP without `external` data. A row must refer to it before any other row is set or deleted. */
must_use int snaps__store_manifest(struct state *s, const Orlop__App *app,
                                   char ret[static SNAPS_DIGEST_MAX]);

/* For Raft snapshots. */
must_use int snaps_save_state(struct arena *a, const struct state *s, Orlop__Snapshot *out);
must_use int snaps_load_state(struct state *s, const Orlop__SnapState *m, struct err *why);
must_use int snaps_load_keys(struct state *s, ProtobufCBinaryData keys);
void snaps_fini(struct state *s);

#endif
