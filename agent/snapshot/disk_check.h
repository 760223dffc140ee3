// SPDX-License-Identifier: Apache-2.0
/* Detects that another disk has taken the place of the one from which the last backup read a volume or bind mount.
 * A complete backup of that disk would let the last copy of the data expire.
 *
 * STATE/disks has one record for each source: the ID of its file system, and a sample of its files. The samples are
 * compared only if the ID has changed, to tell a migrated copy from an empty or reinitialized directory.
 * The record also lists the directories that have files, because a capture omits one on which a disk is mounted. [pool] */
#ifndef ORLOP_AGENT_SNAPSHOT_DISK_CHECK_H
#define ORLOP_AGENT_SNAPSHOT_DISK_CHECK_H

#include "proto/base/paths.h"
#include "runtime/snapshot/snapstore.h"

/* NAME is the volume or the absolute host path. Updates the record, unless it returns -ENODATA: the disk has changed,
 * and the files have not moved with it; or a mount has replaced saved files. */
must_use int disk_check_source_not_replaced(const struct paths *p, const char *name,
                                            const struct snapstore_source *source, struct err *err);

#endif
