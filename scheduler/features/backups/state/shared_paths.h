// SPDX-License-Identifier: Apache-2.0
/* Host paths that several apps mount, in a cluster restore. A backup has such a path once for each app that can write
 * to it. The app with the outermost path restores it, and no container mounts it before that. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_BACKUPS_STATE_SHARED_PATHS_H
#define ORLOP_SCHEDULER_FEATURES_BACKUPS_STATE_SHARED_PATHS_H

#include "backups.h"

/* Reorders C's apps: those with a host path below another app's come last. */
void shared_paths_order_apps(Orlop__BackupCatalog *c);
/* Makes W keep the files of the host paths that other apps of C have already restored. */
void shared_paths_keep_restored(const struct state *s, const Orlop__BackupCatalog *c,
                                Orlop__Swap *w);
/* An app that still waits for data in a host path that DEF mounts, or NULL. */
const char *shared_paths_find_awaited_app(const struct state *s, const Orlop__Service *def);

#endif
