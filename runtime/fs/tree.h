// SPDX-License-Identifier: Apache-2.0
/* Creates and extracts tar archives for `cp` and `export`, up to WALK_DEPTH_MAX directories deep.
 * Files are checked through their descriptors, so a concurrent change is copied as found or rejected, and cannot
 * cause an escape from the tree. Thread-safe; blocks. */
#ifndef ORLOP_RUNTIME_FS_TREE_H
#define ORLOP_RUNTIME_FS_TREE_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

struct tree_pack {
    int top;           /* borrowed O_PATH descriptor of a file, directory or symlink */
    const char *name;  /* name in the archive; ".": only the contents */
    bool one_mount;    /* archive submounts as empty directories */
    int out;           /* borrowed */
    uint32_t first_id; /* translates owners: id_map.h */
};

/* -EPIPE: the reader has closed. *RET_LEFT_OUT counts skipped devices, pipes and sockets. */
must_use int tree_pack(const struct tree_pack *p, size_t *ret_left_out, struct err *err);
/* Prints a warning to FD, unless N is 0. */
void tree_warn_skipped(size_t n, int fd);

struct tree_unpack {
    int in;   /* the tar, to its end; borrowed */
    int root; /* container root for TO; -1: TO is local, and symlinks below it are not followed */
    const char *to;    /* an existing directory to extract into, or the new name */
    const char *name;  /* the only top-level name allowed (tree_base_name); NULL, ".": any */
    bool into;         /* TO must be an existing directory */
    bool changes;      /* apply whiteouts: DIR/.wh.NAME removes NAME recursively */
    bool owners;       /* preserve owners and setuid bits */
    bool disks_only;   /* reject tmpfs, whose pages would be charged to the caller's cgroup */
    uint32_t first_id; /* translates owners: id_map.h */
};

/* -ENODATA: the archive is truncated or empty. */
must_use int tree_unpack(const struct tree_unpack *u, size_t *ret_left_out, struct err *err);

/* Copies the archive of PATH from IN to OUT, both borrowed, through the filter in filter.h. */
must_use int tree_forward_validated_tar(int in, int out, const char *path, struct err *err);

/* Returns the archive name of PATH: "b" for "/a/b" and "/a/b/"; "." (only the contents) for the root or a path
 * ending in "/.". The result is BUF or a constant. */
enum { TREE_NAME_MAX = 256 };
const char *tree_base_name(const char *path, char buf[static TREE_NAME_MAX]);

/* A `cp` request for a container. */
struct tree_copy {
    const char *path;
    const char *name; /* name in the archive when reading; NULL: derived from PATH */
    bool write;       /* extract into the container */
    bool follow, one_mount;
    bool into, owners, changes, disks_only;
    uint32_t first_id; /* translates owners: id_map.h */
};

/* ROOT is the container's; TAR is read or written. Both are borrowed. */
must_use int tree_copy(const struct tree_copy *c, int root, int tar, size_t *ret_left_out,
                       struct err *err);

#endif
