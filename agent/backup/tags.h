// SPDX-License-Identifier: Apache-2.0
/* The tags by which restic's snapshots form backups. The functions are pure.
 *
 *   an app's data  orlop, backup=N, app=NAME
 *   a catalog      orlop, backup=N, catalog, time=UNIX_MS, bytes=N, [incomplete], [uses=N]..., owner=ID, [has=APP]...
 *   a claim        orlop, claim=GENERATION, owner=ID, adopts=N, [adopts-untagged]
 *   a keyring      orlop, keyring
 *
 * The last claim names the repository's owner. Claims are only added, which append-only storage permits.
 * Catalogs of 0.4.0 have no owner tag, and 0.4.0 ignores claims and keyrings.
 * `restic copy` and `restic repair snapshots` keep the tags, but give a snapshot a new ID. */
#ifndef ORLOP_AGENT_BACKUP_TAGS_H
#define ORLOP_AGENT_BACKUP_TAGS_H

#include "backup.pb-c.h"
#include "proto/base/buf.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"

#define BACKUP_TAG "orlop"
#define BACKUP_KEYRING_TAG "keyring"

struct backup_claim {
    uint64_t generation;
    const char *owner;
    uint64_t adopts; /* the backups up to this number become the owner's */
    bool adopts_untagged;
};

/* The lists are in order of the backups' numbers and the claims' generations. */
struct backup_index {
    Orlop__BackupInfo **catalogs;
    Orlop__BackupInfo **duplicates; /* further snapshots of those catalogs, which a repair leaves */
    Orlop__BackupDataSnapshot **data;
    struct backup_claim *claims;
    const char **keyrings; /* restic's IDs */
    size_t n_catalogs, n_duplicates, n_data, n_claims, n_keyrings;
};

/* Returns a comma-separated list for mem_free, or NULL. APP is NULL for a catalog. */
must_use char *backup_tags_format(const Orlop__BackupInfo *info, const char *app);
must_use char *backup_format_claim_tags(const struct backup_claim *claim);
/* Parses the output of `restic snapshots --json` into A. Ignores snapshots that are not Orlop's.
 * A backup is incomplete if the repository lacks the data of one of its apps. */
must_use int backup_index_parse(struct arena *a, const char *json, struct backup_index *ret,
                                struct err *err);
/* Whether CATALOG can refer to data that the backup NUMBER has uploaded. */
bool backup_uses_data_of(const Orlop__BackupInfo *catalog, uint64_t number);
/* Selects the newest data snapshot of each app and node. -ENOMEM. */
must_use int backup_index_newest_data(struct arena *a, const struct backup_index *index,
                                      Orlop__BackupDataSnapshots *ret);
/* Appends the IDs of the expired catalogs, and of the data that no remaining catalog uses.
 * Only backups with the same owner as NEWEST expire. -ESTALE if NEWEST is not the last backup of the index. */
must_use int backup_index_expired(const struct backup_index *index,
                                  const Orlop__BackupRetention *policy, uint64_t newest,
                                  struct strv *catalogs, struct strv *data, struct err *err);

#endif
