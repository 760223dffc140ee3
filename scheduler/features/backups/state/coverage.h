// SPDX-License-Identifier: Apache-2.0
/* What a backup of the current state includes and omits. No I/O. Results are allocated in A, whose
 * `exhausted` flag reports a failure. */
#ifndef ORLOP_SCHEDULER_FEATURES_BACKUPS_STATE_COVERAGE_H
#define ORLOP_SCHEDULER_FEATURES_BACKUPS_STATE_COVERAGE_H

#include "backups.h"

/* Adds to `not_covered`, including the notes of RECORD. */
void coverage_list_omitted(struct arena *a, const struct state *s,
                           const Orlop__BackupRecord *record, Orlop__BackupStatus *out);
/* Adds the images that APP runs and that no registry has: digest -> name, borrowed. -ENOMEM. */
must_use int coverage_add_local_images(const struct app *app, struct map *images);
/* The same for sandbox templates and apps that are down, except images that were removed or rebuilt since. */
must_use int coverage_add_images_of_removed(const struct state *s, struct map *images);
static inline bool coverage_has_app(const struct app *app) {
    return !app->removing && !app->spec->app->verification;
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

#endif
