// SPDX-License-Identifier: Apache-2.0
/* What a backup of the current state includes and omits. No I/O. Results are allocated in A, whose
 * `exhausted` flag reports a failure. */
#ifndef ORLOP_SCHEDULER_FEATURES_BACKUPS_STATE_COVERAGE_H
#define ORLOP_SCHEDULER_FEATURES_BACKUPS_STATE_COVERAGE_H

#include "backups.h"
#include "scheduler/features/images/state/image_holders.h"
#include "scheduler/state/previews.h"

/* Adds to `not_covered`, including the notes of RECORD. */
void coverage_list_omitted(struct arena *a, const struct state *s,
                           const Orlop__BackupRecord *record, Orlop__BackupStatus *out);

/* The holders whose local images a backup saves. It is complete without the optional ones. It omits the images of earlier
 * revisions, which would multiply its size, and has no snapshots. */
enum {
    COVERAGE_REQUIRED_HOLDERS = HOLDERS_DEPLOYED,
    COVERAGE_OPTIONAL_HOLDERS = HOLDER_CONTAINER | HOLDER_TEMPLATE | HOLDER_REMOVED_APP,
};
/* Adds the local images of HOLDERS: digest -> name, borrowed. -ENOMEM. */
must_use int coverage_add_images(const struct state *s, unsigned holders, struct map *images);
/* BackupRecord.images for C, from which it borrows. NULL: there are too many. */
Orlop__BackupImages *coverage_list_saved_images(struct arena *a, const Orlop__BackupCatalog *c);

static inline bool coverage_has_app(const struct app *app) {
    return !app->removing && !app->spec->app->verification && !state_preview(app->state, app->name);
}

/* Formats a printable line of limited length; NULL if A is exhausted. */
char *backup_printf(struct arena *a, const char *fmt, ...) printf_like(2, 3);
/* Names the directory of PLACE in the repository. It differs from the names that U has so far. */
char *backup_part_name(struct arena *a, const Orlop__BackupUpload *u,
                       const Orlop__SnapPlace *place);
/* "1.5 GiB" */
enum { BACKUP_SIZE_MAX = 32 };
const char *backup_format_size(uint64_t bytes, char buf[static BACKUP_SIZE_MAX]);
/* NULL: the backup does not have APP. */
Orlop__BackupApp *backup_catalog_find_app(const Orlop__BackupCatalog *c, const char *app);
/* The apps of C, followed by its batches of sandbox disks. */
static inline size_t backup_catalog_count_all(const Orlop__BackupCatalog *c) {
    return c->n_apps + c->n_sandbox_disks;
}
static inline Orlop__BackupApp *backup_catalog_app_or_batch(const Orlop__BackupCatalog *c,
                                                            size_t i) {
    return i < c->n_apps ? c->apps[i] : c->sandbox_disks[i - c->n_apps];
}

#endif
