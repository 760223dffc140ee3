// SPDX-License-Identifier: Apache-2.0
/* Restores a volume that has a disk mounted on its directory, or on its `_data`. No rename can bring files onto that disk,
 * and a rename of the directory would take the mount along. So its files are replaced like those of a bind mount
 * (restore_path.h). The steps and guarantees are those of restore.h. */
#ifndef ORLOP_AGENT_SNAPSHOT_OWN_DISK_H
#define ORLOP_AGENT_SNAPSHOT_OWN_DISK_H

#include "agent/snapshot/restore.h"
#include "snapshot_api.pb-c.h"

/* Whether the volume of F needs these functions for the request Q. Once staged, it does until its swap is over. */
bool own_disk_is_used(const struct restore_dir *f, const Orlop__NodeSwapRequest *q);
/* -EXDEV for a volume on its own disk that these functions cannot restore, or that is to be moved. */
must_use int own_disk_check_none(const struct restore_dir *f, struct err *err);

must_use int own_disk_stage(const struct restore_dir *f, const struct snapstore *store,
                            struct err *err);
must_use int own_disk_swap(const struct restore_dir *f, const struct snapstore *store,
                           struct err *err);
must_use int own_disk_undo(const struct restore_dir *f, struct err *err);

#endif
