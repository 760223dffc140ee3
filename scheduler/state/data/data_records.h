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

bool data_records_has_volume(const struct state *s, const char *volume, const char *node);
const Orlop__DataEntry *data_records_diverged_volume(const struct state *s, const char *volume,
                                                     const char *node); /* or NULL */
/* The record that VOLUME has failed over while it was missing on NODE, or NULL. It blocks neither a standby nor a swap. */
const Orlop__DataEntry *data_records_volume_on_absent_disk(const struct state *s,
                                                           const char *volume, const char *node);
/* Whether files of VOLUME on N would be a copy that the inventory lacks: its current one is on another node. */
bool data_records_is_unrecorded_copy(const struct node *n, const char *volume);
/* The node on which the removed APP has a host path at or below PATH, or NULL. */
const struct node *data_records_bind_node(const struct state *s, const char *app, const char *path);
bool data_records_fill_overwrites(const Orlop__SwapFill *f, const Orlop__DataEntry *e);
/* -EBUSY if the planned swap W would overwrite a diverged volume or host path. */
must_use int data_records_check_swap(const struct state *s, const Orlop__Swap *w, struct err *why);
/* The part of VOLUME that the clone APP mounts, or did until it was removed; "": all of it. */
const char *data_records_cloned_subpath(const struct state *s, const char *app, const char *volume);

/* For apply. Only -ENOMEM is returned. */

must_use int data_records_put(struct state *s, const Orlop__DataEntry *e);
/* The same, unless the table is full. */
must_use int data_records_add(struct state *s, const Orlop__DataEntry *e);
must_use int data_records_add_global(struct state *s, const char *volume, const struct node *n);
/* N has reported files of VOLUME. If the inventory lacks that copy, it is recorded as diverged. */
must_use int data_records_add_found_copy(struct state *s, const char *volume, const struct node *n);
/* Call before A loses its tasks. VOLUMES: the user gives up its data. */
must_use int data_records_app_removing(struct state *s, const struct app *a, bool volumes);
must_use int data_records_on_swap_applied(struct state *s, const Orlop__Swap *w);
/* Removes the rows of both tables for which MATCHES is true, and project files that no data needs any more. */
void data_records_remove(struct state *s,
                         bool (*matches)(const Orlop__DataEntry *e, const void *ctx),
                         const void *ctx);
void data_records_forget_volume(struct state *s, const char *volume,
                                const char *node); /* NULL: all nodes */

#endif
