// SPDX-License-Identifier: Apache-2.0
/* A read-only bind mount for a micro-VM: a copy of the source on an EROFS disk, as its only entry MOUNT_DISK_ENTRY.
 * Unlike a shared file system, this needs no file server that the guest could attack, and allows memory snapshots. */
#ifndef ORLOP_MOUNT_DISK_H
#define ORLOP_MOUNT_DISK_H

#include "runtime/mount/mount.h"

#define MOUNT_DISK_ENTRY "files"
enum { MOUNT_DISK_GIB = 4, MOUNT_DISK_FILES = 1000000 };

/* Returns a read-only descriptor of an unlinked file in HOW->disk_dir. -EFBIG: the source exceeds the limits. */
must_use int mount_copy_to_erofs_disk(const struct mount_how *how, struct err *err);

#endif
