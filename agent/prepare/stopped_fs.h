// SPDX-License-Identifier: Apache-2.0
/* Mounts the file system of a stopped container for a copy: its root, volumes, bind mounts and generated files.
 * No mount is id-mapped, because the owners on disk are those that the container sees. As in Docker, tmpfs mounts are
 * left out. A mount that fails is *unavailable*, which only prevents the copies that involve it.
 * Each function blocks, and needs a thread of its own (runtime/container/mount_tree.h). */
#ifndef ORLOP_AGENT_PREPARE_STOPPED_FS_H
#define ORLOP_AGENT_PREPARE_STOPPED_FS_H

#include "agent/prepare/prepared.h"

struct stopped_fs {
    struct prepare_input in;
    const char *path; /* of the copy */
    bool write;
    bool root_only;     /* for `export` and `commit` */
    bool reuse_volumes; /* see struct mounts */
    struct prepared *out;
    struct err unavailable[PREPARED_FDS_MAX]; /* for each of out->fds that is -1, the reason */
    bool is_protected[PREPARED_FDS_MAX];      /* and whether its mount point is read-only */
};

/* Fills FS->out with detached mounts. The caller then mounts its `places`. */
must_use int stopped_fs_prepare(struct stopped_fs *fs, struct err *err);
/* Returns the root directory, with the mounts attached. -EBUSY: the copy would be incomplete or lost. */
must_use int stopped_fs_attach_mounts(struct stopped_fs *fs, struct err *err);

#endif
