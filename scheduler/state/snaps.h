// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/snaps.h - the tables of apps' snapshots, of swaps, and of the manifests that both name.
 *
 * Role     rows are messages of proto/snapshot.proto. A manifest is kept once, by its digest, for as long as a row names it.
 * Thread   [loop]. -ENOMEM as in tables.h.
 * Limits   below; of SNAPS_MAX, SWAPS_MAX and SNAPS_BYTES tenants have their shares (shares.h).
 * See      agent/snapshot/README.md
 */
#ifndef ORLOP_SCHEDULER_STATE_SNAPS_H
#define ORLOP_SCHEDULER_STATE_SNAPS_H

#include <string.h>

#include "state.h"

enum {
    SNAPS_MAX = 4096,
    SNAPS_TENANT_MAX = 64,
    SNAPS_BYTES = 64 << 20, /* rows and manifests: packed, and snaps_bytes_of_items() */
    SNAPS_PARTS_MAX = 2048, /* of one */
    SNAPS_FILLS_MAX = 3 * SNAPS_PARTS_MAX, /* of a swap */
    SNAPS_FORMER_DISKS_MAX = 4,            /* of one node, for one part */
    SNAPS_NAME_MAX = 160,
    SNAPS_DIGEST_MAX = 65,
    SWAPS_MAX = 256,
};

/* NAME: "<tenant>@<name>", as APP is "<tenant>@<app>". NULL: there is none. */
const Orlop__Snap *snaps_find(const struct state *s, const char *name);
const Orlop__Swap *snaps_swap(const struct state *s, const char *app);
const Orlop__App *snaps_manifest(const struct state *s, const char *digest);
/* As map_next; the oldest first. */
const Orlop__Snap *snaps_next(const struct state *s, size_t *pos);
const Orlop__Swap *snaps_next_swap(const struct state *s, size_t *pos);
const Orlop__App *snaps_next_manifest(const struct state *s, size_t *pos);

/* What the rows of the tenant of OF take; of all tenants; of everybody. */
struct snaps_use {
    size_t snaps, swaps, state_bytes;
    uint64_t file_bytes;
};
struct snaps_uses {
    struct snaps_use own, tenants, all;
};
struct snaps_uses snaps_count(const struct state *s, const char *of);
/* What a tenant's MANIFEST (may be NULL) counts for beyond its packed size: it is kept unpacked. */
size_t snaps_bytes_of_items(const Orlop__App *manifest);
/* Of a tenant's revision, which W is going to keep for the way back: it counts from the beginning. */
size_t snaps_bytes_to_keep(const struct state *s, const Orlop__Swap *w);
uint64_t snaps_file_bytes(const Orlop__Snap *m); /* with the listings: empty files take room, too */

/* P is a named or anonymous volume. A container can start without its own files or its memory. */
static inline bool snaps_is_volume_data(const Orlop__SnapPlace *p) {
    return p->kind == ORLOP__SNAP_PLACE__KIND__VOLUME ||
           p->kind == ORLOP__SNAP_PLACE__KIND__ANONYMOUS;
}

bool snaps_is_tree(const char *hex);
must_use int snaps_check(const Orlop__Snap *m, struct err *why);
must_use int snaps_check_swap(const Orlop__Swap *m, struct err *why);

static inline bool snaps_swap_is_over(const Orlop__Swap *w) {
    return w->phase >= ORLOP__SWAP__PHASE__DONE;
}
/* Its services want no task. */
static inline bool snaps_swap_holds(const Orlop__Swap *w) {
    return w &&
           (w->phase == ORLOP__SWAP__PHASE__STOPPING || w->phase == ORLOP__SWAP__PHASE__SWAPPING);
}
/* The swap, not over yet, that has VOLUME of a tenant; NULL: none. Its quota counts what the swap may bring back by the volume's
 * home: so that stays, and nobody makes the volume anew while it is aside. */
const Orlop__Swap *snaps_swap_of_volume(const struct state *s, const char *volume);
bool snaps_swap_is_of(const Orlop__Swap *w, const char *service);
const char *snaps_swap_word(const Orlop__Swap *w); /* "rollback" */
/* The node where a swap has left the files for the next task of SLOT; NULL: none has. */
const struct node *snaps_swap_node(const struct state *s, const struct service *svc, uint32_t slot);

/* Among a part's nodes "NODE/STORE" is a disk that NODE had, and has no more. It is no node's name, so nobody is sent there;
 * and the last few are kept, as a disk that was only not mounted comes back. */
static inline bool snaps_is_former_disk(const char *holder) {
    return strchr(holder, '/') != NULL;
}
bool snaps_is_former_disk_of(const char *holder, const char *node);

/* A node that may have what no row names any more, until it is taken here; no part of the state. False: none. */
bool snaps_take_stale(struct state *s, char ret[static TENANT_FULL_MAX]);

/* For apply*.c. M is copied, and may be a changed copy of the row whose place it takes. */
must_use int snaps__set(struct state *s, const Orlop__Snap *m);
must_use int snaps__delete(struct state *s, const char *name);
must_use int snaps__set_swap(struct state *s, const Orlop__Swap *m); /* and the services' `held` */
void snaps__delete_swap(struct state *s, const char *app);
must_use int snaps__stale(struct state *s, const char *node);
/* Without the data of what is `external`. A row must name it before any is set or deleted. */
must_use int snaps__keep_manifest(struct state *s, const Orlop__App *app,
                                  char ret[static SNAPS_DIGEST_MAX]);

/* For snapshot.c, restore.c and tables.c. */
must_use int snaps_put(struct arena *a, const struct state *s, Orlop__Snapshot *out);
must_use int snaps_restore(struct state *s, const Orlop__SnapState *m, struct err *why);
void snaps_fini(struct state *s);

#endif
