// SPDX-License-Identifier: Apache-2.0
/* Finds the restic snapshot that has an upload of a catalog. The catalog has the snapshot's first ID, which
 * `restic copy` and `restic repair snapshots` change. A wrong choice restores nothing wrong, because a download is
 * verified against the catalog's digests. Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_BACKUPS_STATE_DATA_SNAPSHOTS_H
#define ORLOP_SCHEDULER_FEATURES_BACKUPS_STATE_DATA_SNAPSHOTS_H

#include "backup.pb-c.h"

/* The backup that has uploaded U, an upload of APP. */
static inline uint64_t backup_number_of_upload(const Orlop__BackupApp *app,
                                               const Orlop__BackupUpload *u) {
    return u->backup ? u->backup : app->backup;
}

/* The current ID of U's snapshot, or NULL if the repository lacks it. LISTED is NULL from an agent before 0.6.0. */
const char *data_snapshots_find(const Orlop__BackupDataSnapshots *listed,
                                const Orlop__BackupApp *app, const Orlop__BackupUpload *u);

#endif
