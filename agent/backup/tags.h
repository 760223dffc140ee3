// SPDX-License-Identifier: Apache-2.0
/* The tags by which restic's snapshots form backups. The functions are pure.
 *
 *   an app's data  orlop, backup=N, app=NAME
 *   a catalog      orlop, backup=N, catalog, time=UNIX_MS, bytes=N, [incomplete], [uses=N]... */
#ifndef ORLOP_AGENT_BACKUP_TAGS_H
#define ORLOP_AGENT_BACKUP_TAGS_H

#include "backup.pb-c.h"
#include "proto/base/buf.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"

#define BACKUP_TAG "orlop"

/* Both lists are in order of the backups' numbers. */
struct backup_index {
    Orlop__BackupInfo **catalogs, **data;
    size_t n_catalogs, n_data;
};

/* Returns a comma-separated list for mem_free, or NULL. APP is NULL for a catalog. */
must_use char *backup_tags_format(const Orlop__BackupInfo *info, const char *app);
/* Parses the output of `restic snapshots --json` into A. Ignores snapshots that are not Orlop's. */
must_use int backup_index_parse(struct arena *a, const char *json, struct backup_index *ret,
                                struct err *err);
/* Appends the IDs of the expired catalogs, and of the data that no remaining catalog uses.
 * -ESTALE if NEWEST is not the last backup of the index. */
must_use int backup_index_expired(const struct backup_index *index,
                                  const Orlop__BackupRetention *policy, uint64_t newest,
                                  struct strv *catalogs, struct strv *data, struct err *err);

#endif
