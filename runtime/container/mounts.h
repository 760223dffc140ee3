// SPDX-License-Identifier: Apache-2.0
/* Descriptor-based mount helpers for the container's child process. They do not allocate. */
#ifndef ORLOP_CONTAINER_MOUNTS_H
#define ORLOP_CONTAINER_MOUNTS_H

#include <stdint.h>

#include "proto/base/err.h"

struct mount_option { /* ends with a NULL key; a NULL value makes it a flag */
    const char *key, *value;
};

/* Opens PATH in the container (O_PATH), creating missing directories and, with FILE, the final file. Symlinks, even
 * dangling ones, resolve inside the root. */
must_use int mounts__open_or_make(int root, const char *path, bool file, struct err *err);
/* Opens or creates the relative directory NAME in ROOT without following symlinks. */
must_use int mounts__plain_dir(int root, const char *name, struct err *err);
/* Creates a detached file system mount. */
must_use int mounts__new_fs(const char *fs, const struct mount_option *options, unsigned attributes,
                            struct err *err);
must_use int mounts__move(int mount, int target, struct err *err);
/* Mounts a new FS on the directory FOLDER and returns the mount. */
must_use int mounts__put(int root, const char *folder, const char *fs,
                         const struct mount_option *options, unsigned attributes, struct err *err);
/* Like mounts__put, on a new directory in TOP, which must still be private to the caller. */
must_use int mounts__put_new(int top, const char *folder, const char *fs,
                             const struct mount_option *options, unsigned attributes,
                             struct err *err);
uint64_t mounts__id(int fd); /* of the mount that FD is on; 0 = unknown */

#endif
