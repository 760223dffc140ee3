// SPDX-License-Identifier: Apache-2.0
#include "agent/backup/ownership.h"

#include <errno.h>
#include <inttypes.h>

#define TAKE_OVER                                                                                  \
    "; use another repository, or take this one over with 'orlop backup setup --force'"

uint64_t backup_index_newest_number(const struct backup_index *index) {
    return index->n_catalogs ? index->catalogs[index->n_catalogs - 1]->number : 0;
}

/* The number exposes writers that the tags cannot: 0.4.0, and a clone of this cluster's disks. */
static bool is_own_backup(const Orlop__NodeBackupRequest *q, const Orlop__BackupInfo *backup) {
    if (!*backup->owner) return backup->number <= q->last_attempt;
    return str_eq(backup->owner, q->cluster_id) &&
           (!q->last_attempt || backup->number <= q->last_attempt);
}

int backup_check_owner(const struct backup_index *index, const Orlop__NodeBackupRequest *q,
                       uint64_t newest, struct err *err) {
    const char *owner = index->n_claims ? index->claims[index->n_claims - 1].owner : q->cluster_id;
    if (!str_eq(owner, q->cluster_id))
        return err_say(err, -ESTALE, "the repository belongs to cluster %s" TAKE_OVER, owner);
    if (backup_index_newest_number(index) <= newest) return 0;
    return err_say(err, -ESTALE, "another cluster has written backup %" PRIu64 TAKE_OVER,
                   backup_index_newest_number(index));
}

bool backup_next_ownership_claim(const struct backup_index *index,
                                 const Orlop__NodeBackupRequest *q, struct backup_claim *ret) {
    const struct backup_claim *last = index->n_claims ? &index->claims[index->n_claims - 1] : NULL;
    *ret = (struct backup_claim){.generation = last ? last->generation + 1 : 1,
                                 .owner = q->cluster_id,
                                 .adopts = q->adopt_backups ? backup_index_newest_number(index) : 0,
                                 .adopts_untagged = q->adopt_untagged};
    /* A cluster's first claim settles whether the untagged backups are its own. */
    for (size_t i = 0; i < index->n_claims; i++)
        if (str_eq(index->claims[i].owner, q->cluster_id)) ret->adopts_untagged = false;
    return !last || !str_eq(last->owner, q->cluster_id) || ret->adopts;
}

Orlop__BackupInfo *backup_select_latest(const struct backup_index *index,
                                        const Orlop__NodeBackupRequest *q,
                                        const Orlop__BackupInfo **ret_other) {
    Orlop__BackupInfo *newest = index->catalogs[index->n_catalogs - 1];
    *ret_other = NULL;
    for (size_t i = index->n_catalogs; i-- > 0;) {
        Orlop__BackupInfo *m = index->catalogs[i];
        if (m->number >= q->restored && is_own_backup(q, m)) {
            *ret_other = m == newest ? NULL : newest;
            return m;
        }
        if (!*ret_other && !str_eq(m->owner, newest->owner)) *ret_other = m;
    }
    return newest;
}
