// SPDX-License-Identifier: Apache-2.0
/* The build sandbox's root file system: a tmpfs with an allowlist of host paths, because Buildah runs as root and
 * follows paths that an image controls. Each listed path resolves as on the host, including symlinks. Missing paths
 * are skipped. The list is stored in DIR/shown. */
#ifndef ORLOP_CLI_BUILD_SANDBOX_ROOT_H
#define ORLOP_CLI_BUILD_SANDBOX_ROOT_H

#include "proto/base/buf.h"
#include "proto/base/err.h"

enum { SANDBOX_ROOT_LIST_MAX = 64 << 20 };

enum sandbox_root_mode {
    SANDBOX_ROOT_READ = 'r',
    SANDBOX_ROOT_FILE = 'f',  /* read-only; a directory appears empty */
    SANDBOX_ROOT_ABOVE = 'a', /* read-only, but submounts keep their mode */
    SANDBOX_ROOT_WRITE = 'w',
};

/* Later entries are mounted on top. A NULL or relative PATH is ignored. */
void sandbox_root_add(struct buf *list, enum sandbox_root_mode way, const char *path);
must_use int sandbox_root_save(const struct buf *list, const char *dir, struct err *err);

/* Builds the root on DIR/empty and switches to it. Requires a private mount namespace and /proc. */
must_use int sandbox_root_enter(const char *dir, bool masks_proc, struct err *err);

#endif
