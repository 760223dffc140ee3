// SPDX-License-Identifier: Apache-2.0
/* The last definitions of removed apps that still have data (data_records.h). A backup saves them with that data, so
 * that it can be cloned, verified and restored by service or path. Event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_DATA_DATA_APPS_H
#define ORLOP_SCHEDULER_STATE_DATA_DATA_APPS_H

#include "scheduler/state/state.h"

/* NULL: none is kept. */
const Orlop__App *data_apps_find_removed_manifest(const struct state *s, const char *app);

/* For apply. Only -ENOMEM is returned. */

/* Stores APP without the contents of its external secrets and configs, unless the table or its tenant's share is full. */
must_use int data_apps_keep_removed_manifest(struct state *s, const Orlop__App *app);
/* Whether APP has recorded data, and backups are set up. Without them, nothing justifies keeping its secrets. */
bool data_apps_needs_manifest_kept(const struct state *s, const char *app);
/* Deletes the definitions of apps that are deployed again, or have no data left. */
void data_apps_prune(struct state *s);

#endif
