// SPDX-License-Identifier: Apache-2.0
/* Notices that the file system of a host path is no longer mounted, so that a container does not start on the empty or
 * outdated directory below its mount point.
 *
 * A record is a symbolic link to the mount point on which a container last found the path. Paths on the root file system
 * need none. May block indefinitely, so only orlop-mount calls it. */
#ifndef ORLOP_RUNTIME_MOUNT_HOST_DISK_H
#define ORLOP_RUNTIME_MOUNT_HOST_DISK_H

#include "proto/base/err.h"

/* Call before each use of the absolute PATH, which need not exist. RECORDS is the directory of the records.
 * -ENODATA: its file system is not mounted. */
must_use int host_disk_check(const char *path, const char *records, struct err *err);
/* For a path whose record was lost with the node's state. -ENODATA: it is missing, or an empty directory. */
must_use int host_disk_check_has_files(const char *path, struct err *err);

#endif
