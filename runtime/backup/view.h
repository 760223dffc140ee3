// SPDX-License-Identifier: Apache-2.0
/* Presents snapshot trees as read-only files, /APP/PART/ with the contents of layout.h, without
 * copying them. Nodes are numbers; 0 is none. One thread at a time. */
#ifndef ORLOP_RUNTIME_BACKUP_VIEW_H
#define ORLOP_RUNTIME_BACKUP_VIEW_H

#include <sys/stat.h>
#include <sys/types.h>

#include "runtime/snapshot/snapstore.h"

enum { TREE_VIEW_ROOT = 1 };

struct tree_view;

struct tree_view_part {
    const char *name;
    struct snapstore_id tree;
};

/* APP and PARTS are borrowed until tree_view_free. Garbage collection of S waits until then. */
must_use int tree_view_new(const struct snapstore *s, const char *app,
                           const struct tree_view_part *parts, size_t n, struct tree_view **ret,
                           struct err *err);
void tree_view_free(struct tree_view *v);

uint64_t tree_view_lookup(const struct tree_view *v, uint64_t dir, const char *name);
/* Iterates over DIR. *POSITION starts at 0. */
uint64_t tree_view_readdir(const struct tree_view *v, uint64_t dir, uint64_t *position,
                           const char **ret_name);
/* restic skips a file whose inode number, size and times are unchanged. So the inode number is a
 * hash of the path, and the ctime a hash of the contents. */
struct stat tree_view_stat(const struct tree_view *v, uint64_t node);
const char *tree_view_readlink(const struct tree_view *v, uint64_t node);
/* Short only at the end of the file. -EBADMSG: the store is damaged.
 * -ETXTBSY: the tree refers to a file that has changed since the capture. */
must_use ssize_t tree_view_read(struct tree_view *v, uint64_t node, uint64_t offset, uint8_t *out,
                                size_t len, struct err *err);

#endif
