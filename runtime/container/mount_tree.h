// SPDX-License-Identifier: Apache-2.0
/* Assembles a container's mounts without starting a process, to access the files of a stopped container.
 * Before Linux 6.15, a mount can only be attached inside the caller's namespace. The tree is therefore built by a
 * short-lived thread with a private mount namespace, and returned detached. Blocks. */
#ifndef ORLOP_CONTAINER_MOUNT_TREE_H
#define ORLOP_CONTAINER_MOUNT_TREE_H

#include <limits.h>

#include "proto/base/err.h"

/* Moves the calling thread to a private mount namespace until it exits, so never call this in the thread pool. */
must_use int mount_tree_isolate_thread(struct err *err);
/* Isolates the thread, and attaches the detached mount ROOT on the directory SCRATCH. */
must_use int mount_tree_begin(int root, const char *scratch, struct err *err);
/* Attaches the detached MOUNT at TARGET, which is created if it is missing. */
must_use int mount_tree_attach(int root, int mount, const char *target, bool file, struct err *err);
/* Makes TARGET read-only, and returns 1. If it is missing, CREATE makes it a directory; otherwise returns 0. */
must_use int mount_tree_make_read_only(int root, const char *target, bool create, struct err *err);
/* Resolves the symlinks in the existing part of PATH. Results are only good for comparing with each other. */
must_use int mount_tree_resolve(int root, const char *path, char ret[static PATH_MAX],
                                struct err *err);
/* Returns a detached copy of the tree. Its submounts last until that descriptor is closed. */
must_use int mount_tree_clone_detached(int root, struct err *err);

#endif
