// SPDX-License-Identifier: Apache-2.0
/* Restores one volume or container directory: stages the new files, swaps them in, or swaps them back.
 * Each step reads its progress from disk (layout in restore.c), so it can be interrupted and repeated, and is durable
 * once it returns 0. Runs in the thread pool. The target may be in use only during restore_dir_stage. */
#ifndef ORLOP_AGENT_SNAPSHOT_RESTORE_H
#define ORLOP_AGENT_SNAPSHOT_RESTORE_H

#include "agent/snapshot/dirs.h"

struct restore_dir {
    const Orlop__SwapFill *what; /* with a validated `place` */
    const struct paths *paths;
    const char *app;
    const char *dir;          /* the staging directory (snapdir_swap_staging_path) */
    const char *unused_dir;   /* for a volume: the other one of snapdir_volume_staging_paths() */
    const char *base_dirs[2]; /* the same two for the swap that has the tree's base, or NULL */
    const char *
        present; /* the files to replace: a volume's directory (may not exist), or snapdir_latest_replica_part_path */
    uint64_t disk_bytes; /* the tenant's quota according to local tasks; 0: unknown */
    bool of_clone;       /* a container's root gets a new machine-id */
    bool on_own_disk;    /* see own_disk.h */
    bool last_of_tree;   /* no later target needs the same tree */
};

must_use int restore_dir_stage(const struct restore_dir *f, const struct snapstore *store,
                               struct err *err);
/* Both give -ENODATA if the requested tree is not staged. The first changes nothing, and gives -EUCLEAN if the staged files
 * have changed; so does staging the same tree again, if the store cannot supply them. */
must_use int restore_dir_verify(const struct restore_dir *f, const struct snapstore *store,
                                struct err *err);
must_use int restore_dir_swap(const struct restore_dir *f, struct err *err);
must_use int restore_dir_undo(const struct restore_dir *f, struct err *err);

#endif
