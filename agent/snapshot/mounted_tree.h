// SPDX-License-Identifier: Apache-2.0
/* Moves files out of and into a path that may be, or contain, a mount point. Mount points and the directories above them
 * stay in place, and the file systems below the path are never entered. Without mounts, a move is one rename.
 * Blocks. No container may be using the path during a move. */
#ifndef ORLOP_AGENT_SNAPSHOT_MOUNTED_TREE_H
#define ORLOP_AGENT_SNAPSHOT_MOUNTED_TREE_H

#include "proto/base/str.h"

struct mounted_tree {
    const char *path; /* canonical */
    const struct strv
        *mounts; /* from mounted_tree_list_mount_points, for PATH or a directory above it */
    int parent;  /* the directory that has PATH */
    int work;    /* on the same mount as the files */
};

/* Lists the visible mount points at and below the canonical PATH. */
must_use int mounted_tree_list_mount_points(const char *path, struct strv *ret);
/* True if PATH does not exist, or is a directory that has only what a move leaves in place. */
bool mounted_tree_is_empty(const char *path);
/* Returns a mount point that leaves no place for the files of NAME in the work directory, or NULL. */
const char *mounted_tree_find_mount_conflict(const struct mounted_tree *t, const char *name);

/* Move the files to or from NAME in the work directory, durably. After an interruption, either function continues with the
 * same NAME. NAME no longer exists once it has moved in. -EXDEV: there is a conflict. */
must_use int mounted_tree_move_out(const struct mounted_tree *t, const char *name);
must_use int mounted_tree_move_in(const struct mounted_tree *t, const char *name);

#endif
