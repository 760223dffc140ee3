// SPDX-License-Identifier: Apache-2.0
/* Extracts a layer into an empty, private directory for overlayfs. Blocking; requires root.
 * Paths resolve inside the directory (openat2), and ".." is rejected. A later entry replaces an earlier one. Missing
 * parents are created 0755 root:root. The depth limit (limits.h) applies to the resolved path.
 * Whiteouts become 0/0 character devices or trusted.overlay.opaque; a literal 0/0 device is rejected. Other
 * .wh..wh.* entries are skipped, except hard link targets in .wh..wh.plnk. Devices, FIFOs and setuid bits are kept:
 * the store is 0700, and containers have a device cgroup.
 * The attributes security.capability, user.* and system.posix_acl_* are kept. Build host metadata (SELinux, IMA,
 * EVM, com.apple.*, overlayfs origin and impure) is dropped. All others are rejected. */
#ifndef ORLOP_IMAGE_UNPACK_H
#define ORLOP_IMAGE_UNPACK_H

#include <stdint.h>
#include <time.h>

#include "proto/base/err.h"
#include "runtime/image/archive/tar.h"
#include "runtime/image/limits.h"

struct image_unpacked {
    uint64_t entries;
};

/* All entries of T below ROOT. After a failure ROOT holds a part: the caller removes it. */
must_use int image__unpack(int root, struct image_tar *t, struct image_budget *budget,
                           struct image_unpacked *ret, struct err *err);

/* Shared by unpack.c and unpack_node.c. */
struct image_unpack {
    int root;
    size_t root_depth; /* '/' in the root's own path */
    struct image_budget *budget;
    struct image_unpacked *result;
    uint64_t acl_bytes; /* of the largest default ACL so far */

    /* The directory of the last entry stays open, and gets its times back when it is left. */
    int parent;
    bool parent_valid; /* parent_path still leads to it */
    struct timespec parent_times[2];
    char parent_path[IMAGE_PATH_BYTES_MAX + 1];
};

/* The inode NAME in the directory PARENT for entry E, which is no hard link and no whiteout. */
must_use int image__unpack_node(struct image_unpack *u, struct image_tar *t,
                                struct archive_entry *e, const char *name, struct err *err);
/* Owner, mode, attributes and times of E onto the directory FD. */
must_use int image__unpack_dir_attributes(int fd, struct archive_entry *e, struct err *err);

#endif
