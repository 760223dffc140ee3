// SPDX-License-Identifier: Apache-2.0
/* Notices that the storage of a named volume has gone, so that no empty directory takes its place.
 *
 * STATE/volume-ids/NAME.id records which directory the volume is: the inode and birth time of `_data`, or of a micro-VM's disk.
 * The record is on the state disk, because the check must work after a reboot without a scheduler. Nothing is stored in
 * the volume, so any tool can copy it. Another directory with files is adopted as a copy. The volume is missing if its
 * directory is gone, is another and empty one, or has not changed since the recorded one became current. Any thread; blocks unless marked. */
#ifndef ORLOP_AGENT_PREPARE_VOLUME_IDENTITY_H
#define ORLOP_AGENT_PREPARE_VOLUME_IDENTITY_H

#include "agent/prepare/volume_lock.h"
#include "proto/base/paths.h"
#include "proto/base/str.h"

/* Call before each use of the volume NAME, and after its creation. Returns 0 also if it has never existed here.
 * -ENODATA: it is missing. -EBUSY: it is being replaced or removed. */
must_use int volume_identity_check(const struct paths *p, const char *name, struct err *err);
/* Checks all volumes of the node. Adds those that have files and are not missing to WITH_FILES, as far as memory allows. */
void volume_identity_check_all(const struct paths *p, struct strv *with_files);

/* The results of the last checks. These do not block. */
bool volume_identity_is_missing(const char *name);
/* Adds at most MAX names to RET. Returns 1 if there are more, or -ENOMEM. */
must_use int volume_identity_list_missing(struct strv *ret, size_t max);

/* volumes_remove(), which for a missing volume accepts the loss. */
must_use int volume_identity_remove(const struct paths *p, const char *name, struct err *err);

enum { VOLUME_RECORD_PATH_MAX = PATHS_FULL_MAX + 256 };

/* Keeps the checks away while a restore, or its undo, replaces the directory of a volume. */
struct volume_hold {
    const struct paths *paths;
    const char *name;
    char record[VOLUME_RECORD_PATH_MAX];
    struct volume_lock lock;
};
must_use int volume_hold_begin(struct volume_hold *h, const struct paths *p, const char *name);
/* Moves the record into the restore's directory STAGING, and back. Both are idempotent. */
must_use int volume_hold_set_record_aside(const struct volume_hold *h, int staging);
must_use int volume_hold_restore_record(const struct volume_hold *h, int staging);
/* Records the directory that the volume has now. */
void volume_hold_end(struct volume_hold *h);

#endif
