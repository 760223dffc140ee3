// SPDX-License-Identifier: Apache-2.0
/* Matches a backup's catalog against the inventory, so that each entry is saved, kept from the previous backup, or
 * named. No I/O. Results are allocated in the arena, whose `exhausted` flag reports a failure. */
#ifndef ORLOP_SCHEDULER_FEATURES_BACKUPS_STATE_CONTENTS_H
#define ORLOP_SCHEDULER_FEATURES_BACKUPS_STATE_CONTENTS_H

#include "backups.h"
#include "scheduler/features/snapshots/state/selection.h"

/* The app under which E is backed up. */
const char *contents_app_of(const Orlop__DataEntry *e, char buf[static TENANT_FULL_MAX]);
/* Selects the data of APP, deployed or not, except volumes that CATALOG has. Call selection_fini even after a failure. */
must_use int contents_select_app_data(struct choice *c, const struct state *s, const char *app,
                                      const Orlop__BackupCatalog *catalog, struct err *why);
/* If the last backup has E, and CATALOG omits it although it exists: the reason. Otherwise NULL.
 * FOUND has the notes of the nodes. */
const char *contents_why_no_longer_saved(const struct state *s, const Orlop__BackupCatalog *catalog,
                                         const Orlop__BackupRecord *found,
                                         const Orlop__DataEntry *e);
/* Whether CATALOG lacks E, although backups do not exclude it. */
bool contents_catalog_lacks_entry(const Orlop__BackupCatalog *catalog, const Orlop__DataEntry *e);

struct contents {
    struct arena *arena;
    const struct state *state;
    const struct data_list *data;         /* with project files */
    const Orlop__BackupCatalog *previous; /* may be NULL */
    Orlop__BackupCatalog *catalog;
    Orlop__BackupRecord *found; /* gets a note for each entry that was not saved */
    struct err missing;         /* the first such entry that the previous backup has */
};

/* Adds the previous copy of each entry that the catalog lacks, and fills in its `contents` and `info`. */
void contents_finalize_catalog(struct contents *c);

/* E in the last backup, or NULL. */
const Orlop__BackupEntry *contents_find_in_last_backup(const struct state *s,
                                                       const Orlop__DataEntry *e);
/* The same for many entries. The index borrows from the state; the caller calls map_fini(). */
must_use int contents_index_last_backup(const struct state *s, struct map *ret);
const Orlop__BackupEntry *contents_find_in_index(const struct map *index,
                                                 const Orlop__DataEntry *e);
/* Whether the last backup has kept an earlier copy of E because of contents_why_no_longer_saved. */
bool contents_is_no_longer_saved(const struct state *s, const Orlop__DataEntry *e);
/* For apply: lets the next backup omit such an entry, and be complete. */
void contents_forget_backup_entry(struct state *s, const Orlop__DataEntry *e);
/* False: the last backup may have entries that contents_find_in_last_backup does not find. */
bool contents_are_known(const struct state *s);
/* The `orlop restore` command for E, which is saved as M, that replaces the least other data. ERR_TEXT_MAX bytes. */
void contents_format_restore_command(const struct state *s, const Orlop__DataEntry *e,
                                     const Orlop__BackupEntry *m, char *command);
/* As state_feature.find_backup. */
int contents_restore_command(const struct state *s, const Orlop__DataEntry *e, char *command);

#endif
