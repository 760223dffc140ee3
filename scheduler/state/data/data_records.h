// SPDX-License-Identifier: Apache-2.0
/* The stored part of the inventory (data_inventory.h): entries that no task or volume location implies. Event loop only.
 *
 *   state.data_records    the volumes and host paths of removed apps, and each node's volumes of global services
 *   state.data_diverged   copies of volumes and host paths whose service has continued with another one, and losses (data_is_loss)
 *
 * Rows are DataEntry messages, by data_key(). A full table takes no more; tenants can fill half of it. */
#ifndef ORLOP_SCHEDULER_STATE_DATA_DATA_RECORDS_H
#define ORLOP_SCHEDULER_STATE_DATA_DATA_RECORDS_H

#include "data_list.h"

/* In Snap.left_out: some parts may be newer than the snapshot's time, so restoring it resolves no loss. */
#define DATA_MIXED_AGE_NOTE "recent changes to some data: the backup is incomplete"

bool data_records_has_volume(const struct state *s, const char *volume, const char *node);
const Orlop__DataEntry *data_records_diverged_volume(const struct state *s, const char *volume,
                                                     const char *node); /* or NULL */
/* Whether files of VOLUME on N would be a copy that the inventory lacks: its current one is on another node. */
bool data_records_is_unrecorded_copy(const struct node *n, const char *volume);
/* The node on which the removed APP has a host path at or below PATH, or NULL. */
const struct node *data_records_bind_node(const struct state *s, const char *app, const char *path);
/* -EBUSY if the planned swap W would overwrite a diverged volume or host path. */
must_use int data_records_check_swap(const struct state *s, const Orlop__Swap *w, struct err *why);
/* A loss that the user has neither restored nor given up, or NULL. */
const Orlop__DataEntry *data_records_find_loss(const struct state *s);
/* -ENODATA, with a remedy, if T would start without a host path, anonymous volumes or a disk that was lost. */
must_use int data_records_check_no_awaited_loss(const struct task *t, struct err *why);
/* The part of VOLUME that the clone APP mounts, or did until it was removed; "": all of it. */
const char *data_records_cloned_subpath(const struct state *s, const char *app, const char *volume);

/* For apply. Only -ENOMEM is returned. */

must_use int data_records_put(struct state *s, const Orlop__DataEntry *e);
must_use int data_records_add_global(struct state *s, const char *volume, const struct node *n);
/* N has reported files of VOLUME. If the inventory lacks that copy, it is recorded as diverged. */
must_use int data_records_add_found_copy(struct state *s, const char *volume, const struct node *n);
/* Call before A loses its tasks. VOLUMES: the user gives up its data. */
must_use int data_records_app_removing(struct state *s, const struct app *a, bool volumes);
must_use int data_records_on_swap_applied(struct state *s, const Orlop__Swap *w);
/* A restore resolves a loss if SOURCE (may be NULL) is older, and only when it can no longer be undone. SOURCE may have
 * been deleted by then, so the first call stores W's ID in the loss's `swap`. */
void data_records_swap_begun(struct state *s, const Orlop__Swap *w, const Orlop__Snap *source);
void data_records_swap_done(struct state *s, const Orlop__Swap *w);
/* A node has returned with an empty state directory. BEFORE lists what it had, with project files and losses. */
must_use int data_records_on_node_disk_lost(struct state *s, const struct data_list *before);

/* Call before N loses its tasks. */
must_use int data_records_on_node_removed(struct state *s, const struct node *n);
/* Removes the rows of both tables for which MATCHES is true, and project files that no data needs any more. */
void data_records_remove(struct state *s,
                         bool (*matches)(const Orlop__DataEntry *e, const void *ctx),
                         const void *ctx);
void data_records_forget_volume(struct state *s, const char *volume,
                                const char *node); /* NULL: all nodes */

#endif
