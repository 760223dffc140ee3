// SPDX-License-Identifier: Apache-2.0
/* Walks an untrusted directory tree that may change concurrently. Each name is resolved from its parent's descriptor
 * and no symlink is followed. The visitor descends by calling walk_children, so it can act before and after a
 * directory's contents and pass a context for each level. Thread-safe; blocks. */
#ifndef ORLOP_RUNTIME_FS_WALK_H
#define ORLOP_RUNTIME_FS_WALK_H

#include <sys/stat.h>

#include "proto/base/err.h"

enum { WALK_DEPTH_MAX = 200 }; /* bounds the stack and the open descriptors */

enum {
    /* Opens a handle (OS_OPEN_HANDLE) for each entry. A visitor that opens or changes files must use it, because the
     * name may refer to another file by then. */
    WALK_HANDLES = 1,
    WALK_ONE_MOUNT = 2, /* without handles: descending into a mount point fails with -EXDEV */
};

struct walk_entry {
    int parent;
    const char *name;
    unsigned depth; /* 0: the top */
    int error;      /* negative errno; if set, the members below are invalid */
    int handle;     /* borrowed; -1 without WALK_HANDLES */
    struct stat st;
};

/* A nonzero result ends the walk and is returned. Entries that no longer exist are not visited. */
typedef int walk_fn(const struct walk_entry *e, void *ctx);

/* Visits PATH below PARENT itself. PATH is trusted, except for its last component. */
int walk_path(int parent, const char *path, unsigned flags, walk_fn *fn, void *ctx);
/* Visits the entries of the borrowed directory DIR. */
int walk_dir(int dir, unsigned flags, walk_fn *fn, void *ctx);
/* Visits the entries of the directory E. -ELOOP if E is deeper than WALK_DEPTH_MAX. */
int walk_children(const struct walk_entry *e, unsigned flags, walk_fn *fn, void *ctx);

/* The number of names that share E's inode; at least 1. */
static inline nlink_t walk_links(const struct walk_entry *e) {
    return S_ISDIR(e->st.st_mode) || !e->st.st_nlink ? 1 : e->st.st_nlink;
}

#endif
