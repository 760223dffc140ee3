// SPDX-License-Identifier: Apache-2.0
/* Notices that the file system of a host path is no longer mounted, so that a container does not start on the empty or
 * outdated directory below its mount point.
 *
 * STATE/host-paths has a symbolic link for each such path, to the mount point on which a container last found it. Paths on
 * the root file system need none. Any thread; blocks. */
#ifndef ORLOP_AGENT_PREPARE_HOST_PATH_MOUNT_H
#define ORLOP_AGENT_PREPARE_HOST_PATH_MOUNT_H

#include "proto/base/err.h"
#include "proto/base/paths.h"

/* Call before each use of the absolute PATH, which need not exist. -ENODATA: its file system is not mounted. */
must_use int host_path_mount_check(const struct paths *p, const char *path, struct err *err);

#endif
