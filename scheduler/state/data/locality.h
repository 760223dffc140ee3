// SPDX-License-Identifier: Apache-2.0
/* Data locality: the volumes, bind mounts and devices that pin a container to a node. Event loop only.
 * A named volume's home is the node where it was first used; a bind mount is on the node where its app was deployed,
 * unless a move or restore has recorded another under locality_bind_key().
 * A pinned container waits for that node indefinitely, rather than start with empty data. Network volumes and paths
 * that every node has pin nothing. Nor do the per-node copies of a tenant's volumes, which are recorded under
 * locality_copy_key() keys for its quota.
 * If a node returns with a different store, its volumes are lost and block their containers, until the node reports
 * them (session/volumes.h), a rollback fills them, or `volume rm` removes them. The same holds for a volume that its
 * node reports as missing, and for those of a removed node, whose name the record keeps.
 * Beyond STATE_HOMES_MAX volumes (an eighth of that per tenant), the oldest records are evicted. */
#ifndef ORLOP_SCHEDULER_STATE_DATA_LOCALITY_H
#define ORLOP_SCHEDULER_STATE_DATA_LOCALITY_H

#include "scheduler/state/state.h"

enum { LOCALITY_TEXT_MAX = 200, LOCALITY_COPY_MAX = 600 };

struct home {            /* a volume's location, in state.homes */
    uint64_t size_bytes; /* size limit; 0: unknown */
    bool lost;           /* it was on a former disk of the node, or is missing */
    bool missing;        /* the node has reported that its storage has gone */
    char node[];
};

const char *locality_node(const struct state *s, const char *volume); /* NULL: it is not known */
bool locality_is_on(const struct state *s, const char *volume, const char *node); /* or a copy */
/* VOLUME's largest recorded size limit, on its home node or NODE; 0: unknown. */
uint64_t locality_size_on(const struct state *s, const char *volume, const char *node);

/* Whether the bind mount M, or the device at PATH, is equivalent on every node. */
bool locality_is_system_mount(const Orlop__Mount *m);
bool locality_is_common_device(const char *path);
/* Whether DEF needs a host path or device. WHAT (LOCALITY_TEXT_MAX bytes) gets its description. */
bool locality_needs_host_resource(const Orlop__Service *def, char *what);
bool locality_is_remote(const Orlop__Volume *v); /* on a file server */

/* Whether T uses something on its node that outlives its container. WHAT (may be NULL) gets that, such as
 * "volume data". data_pins_task() also considers the container's own data. */
bool locality_is_pinned(const struct task *t, char *what);

/* The node that a new task in SLOT is pinned to, or NULL. WHAT gets the resource that it needs, or "". */
const struct node *locality_required_node(const struct state *s, const struct service *svc,
                                          const struct spec *spec, const struct spec_service *def,
                                          uint32_t slot, char what[static LOCALITY_TEXT_MAX]);
/* The same for named volumes only. Placement uses rule_required_node(), which also considers swaps. */
const struct node *locality_node_of_volumes(const struct state *s, const struct spec *spec,
                                            const struct spec_service *def, uint32_t slot,
                                            char what[static LOCALITY_TEXT_MAX]);

bool locality_is_lost(const struct state *s, const char *volume);
/* Such a volume pins nothing. locality_check_volumes() keeps its containers from being placed. */
bool locality_is_on_removed_node(const struct state *s, const char *volume);
/* Return -ENODATA, with a remedy, if VOLUME or a volume that T mounts is lost. */
must_use int locality_check_volume_not_lost(const struct state *s, const char *volume,
                                            struct err *why);
must_use int locality_check_volumes(const struct task *t,
                                    struct err *why); /* or locked by a swap */
/* -ENOSPC if a tenant's task would create on N a second copy of a volume, which no quota check has counted. */
must_use int locality_check_no_second_copy(const struct state *s, const struct spec *spec,
                                           const struct spec_service *def, uint32_t slot,
                                           const struct node *n, struct err *why);
/* Whether the removal of a tenant's VOLUME is irrevocable. Cancelling it would leave files that no quota counts. */
bool locality_removal_is_final(const struct state *s, const char *volume);
/* -ENODATA if T would recreate such a volume, and its removal is later than ACKED_IDX. Planner only. */
must_use int locality_check_removals_acked(const struct task *t, uint64_t acked_idx,
                                           struct err *why);
/* A volume of N that an app names; NULL: there is none. */
const char *locality_find_used_volume_on(const struct state *s, const struct node *n);

/* Records T's node as the home of its volumes. */
must_use int locality_record_task(struct state *s, const struct task *t);
must_use int locality_record_volume_node(struct state *s, const char *volume, const char *node,
                                         uint64_t size_bytes);
/* locality_record_volume_node() for loading a Raft snapshot: it evicts nothing. */
must_use int locality_insert_volume_record(struct state *s, const char *volume, const char *node,
                                           uint64_t size_bytes);
const char *locality_copy_key(const char *volume, const char *node,
                              char buf[static LOCALITY_COPY_MAX]);
const char *locality_bind_key(const char *app, const char *service,
                              char buf[static LOCALITY_COPY_MAX]);
static inline bool locality_is_bind_key(const char *key) {
    return *key == '/';
}
void locality_forget(struct state *s, const char *volume); /* or one copy, by its key */
void locality_forget_everywhere(struct state *s, const char *volume);
/* Whether a service waits for data that was lost with a node. Before state version 11, it started empty. */
bool locality_awaits_losses(const struct state *s);
/* Call before N is removed. */
void locality_node_removed(struct state *s, const struct node *n);
/* N is new, but may have the name of a removed node, and its volumes. */
void locality_node_added(struct node *n);
/* Marks the volumes on N as lost. */
void locality_mark_node_volumes_lost(struct state *s, const struct node *n);
void locality_set_lost(struct state *s, const char *volume, bool lost);
void locality_set_missing(struct state *s, const char *volume, bool missing);
bool locality_is_missing(const struct state *s, const char *volume);
/* Iterates over the missing volumes of N, like map_next(). */
const char *locality_next_missing(const struct node *n, size_t *pos);

#endif
