// SPDX-License-Identifier: Apache-2.0
/* Decides what the cluster that sent the request Q may do in a repository. The functions are pure. */
#ifndef ORLOP_AGENT_BACKUP_OWNERSHIP_H
#define ORLOP_AGENT_BACKUP_OWNERSHIP_H

#include "agent/backup/tags.h"

/* The number of the last backup, or 0. */
uint64_t backup_index_newest_number(const struct backup_index *index);
/* -ESTALE if another cluster has claimed the repository, or has written a backup after NEWEST. */
must_use int backup_check_owner(const struct backup_index *index, const Orlop__NodeBackupRequest *q,
                                uint64_t newest, struct err *err);
/* The claim that makes Q's cluster the owner. false: none is needed. */
bool backup_next_ownership_claim(const struct backup_index *index,
                                 const Orlop__NodeBackupRequest *q, struct backup_claim *ret);
/* What `latest` means: the cluster's own newest backup, unless it has none since it was restored; then the
 * newest of all. *RET_OTHER is a backup of another owner that the user may have meant, or NULL.
 * INDEX must have a backup. */
Orlop__BackupInfo *backup_select_latest(const struct backup_index *index,
                                        const Orlop__NodeBackupRequest *q,
                                        const Orlop__BackupInfo **ret_other);

#endif
