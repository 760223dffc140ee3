// SPDX-License-Identifier: Apache-2.0
/* The disks of paused sandboxes and templates in a catalog. They are uploaded in *batches* of one tenant and node. A batch is a
 * BackupApp with one upload, and its `sandbox_snaps` correspond to the parts of that. Results are in A. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_BACKUPS_STATE_SANDBOX_DISKS_H
#define ORLOP_SCHEDULER_FEATURES_BACKUPS_STATE_SANDBOX_DISKS_H

#include "backups.h"

/* The work of one backup. It starts zeroed, except for the first three. */
struct sandbox_disks {
    struct arena *arena;
    const struct state *state;
    Orlop__BackupCatalog *catalog;
    struct map pending, missing; /* the IDs of owners: not uploaded yet, and impossible to upload */
    struct map tenants;          /* -> BackupAppStatus */
    struct map carried;          /* the restic IDs of the batches from the previous backup */
};

/* Lists what is to be saved as of NOW_MS. Returns whether there is any. */
bool sandbox_disks_begin(struct sandbox_disks *d, int64_t now_ms);
/* Refers to the batches of PREVIOUS that are recent, mostly unchanged, and LISTED in the repository. */
void sandbox_disks_reuse(struct sandbox_disks *d, const Orlop__BackupCatalog *previous,
                         const Orlop__BackupDataSnapshots *listed, int64_t now_ms);
/* NULL: none is left. The caller uploads it, and then calls sandbox_disks_end_batch. */
Orlop__BackupApp *sandbox_disks_next_batch(struct sandbox_disks *d, int64_t now_ms);
void sandbox_disks_end_batch(struct sandbox_disks *d, Orlop__BackupApp *batch, bool is_saved);
/* Keeps what PREVIOUS (may be NULL) has of the missing disks. -ENODATA: some are older there, or absent. */
must_use int sandbox_disks_finish(struct sandbox_disks *d, const Orlop__BackupCatalog *previous,
                                  struct err *why);
/* Adds one status for each tenant to RECORD. */
void sandbox_disks_add_statuses(const struct sandbox_disks *d, Orlop__BackupRecord *record);
void sandbox_disks_fini(struct sandbox_disks *d);

/* For a restore. Makes each sandbox in SAVED refer to its newest disk in C, which is older if it was paused during the backup. */
void sandbox_disks_adjust_state(struct arena *a, const Orlop__BackupCatalog *c,
                                Orlop__Snapshot *saved);
/* Whether a sandbox or template of S lacks the snapshot M of a catalog. */
bool sandbox_disks_is_needed(const struct state *s, const Orlop__Snap *m);

#endif
