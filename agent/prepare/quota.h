// SPDX-License-Identifier: Apache-2.0
/* Disk quotas for container roots (`storage_opt: {size: 1G}`) and volumes, using file system project quotas.
 * Overlayfs obeys them because it writes without CAP_SYS_RESOURCE.
 * Runs in the thread pool. See quotactl(2), ioctl_xfs_fsgetxattr(2) and prjquota in ext4(5). */
#ifndef ORLOP_AGENT_PREPARE_QUOTA_H
#define ORLOP_AGENT_PREPARE_QUOTA_H

#include <stdint.h>

#include "proto/base/paths.h"

/* Returns a tenant's inode limit for BYTES, at ext4's ratio so that the disk has enough for all. 0: unlimited. */
uint64_t quota_files(uint64_t bytes);

/* Limits one task's UPPER and WORK, which must be new or already limited. BYTES or FILES of 0 means accounting
 * without a limit. -EOPNOTSUPP: no project quotas. */
must_use int quota_limit(const struct paths *p, const char *upper, const char *work, uint64_t bytes,
                         uint64_t files, struct err *err);

/* Adds DIR and its contents to UPPER's project. -EFBIG: DIR was inherited from another root, and exceeds BYTES or
 * the inode limit. */
must_use int quota_join(const struct paths *p, const char *dir, const char *upper, uint64_t bytes,
                        struct err *err);

/* Limits future writes to DIR; 0: unlimited. A task without its own limit could move files to another project, so
 * tenants' tasks have one. */
must_use int quota_limit_volume(const struct paths *p, const char *dir, uint64_t bytes,
                                uint64_t files, struct err *err);

/* The same for a tenant's `_data`. Files that predate the first limit join the project, and are allowed on top of
 * BYTES. */
must_use int quota_limit_tenants_volume(const struct paths *p, const char *dir, uint64_t bytes,
                                        struct err *err);
/* Measures DIR as a project quota would. After a failure the counts are partial. */
must_use int quota_measure(int dir, uint64_t *ret_bytes, uint64_t *ret_files);

bool quota_is_limited(const char *dir); /* by its own project, or by that of a directory above it */

/* --- for orphans.h. HOME: any directory of the project's file system --- */

#define QUOTA_NOTES "projects" /* in STATE; project IDs recorded here are not reused */
const char *quota_note_path(const struct paths *p, uint32_t project,
                            char buf[static PATHS_FULL_MAX]);

struct quota_use {
    uint64_t bytes, files, most_bytes;
};
must_use int quota_read(int home, uint32_t project, struct quota_use *ret);
must_use int quota_set(int home, uint32_t project, uint64_t bytes, uint64_t files);
must_use int quota_project_at(const char *dir, uint32_t *ret); /* 0: it has none of its own */

/* Are limits enforced where DIR is? */
bool quota_is_offered(const char *dir);

/* The preferred project ID for the directory with INODE, used unless old files remain in that project. */
uint32_t quota_project(uint64_t inode);

#endif
