// SPDX-License-Identifier: Apache-2.0
/* runtime/tree/tree.h - a file or folder as a tar, and a tar as files.
 *
 * Role     `cp` and `export` at both ends. Everything is opened by descriptor and looked at then: what
 *          changes meanwhile is copied as it is found, or refused, but never left.
 * Thread   [any]: blocks for as long as files and the other end do.
 * Limits   TREE_DEPTH_MAX folders deep.
 */
#ifndef ORLOP_RUNTIME_TREE_TREE_H
#define ORLOP_RUNTIME_TREE_TREE_H

#include <stdbool.h>
#include <stddef.h>

#include "runtime/base/err.h"

enum { TREE_DEPTH_MAX = 200 };

struct tree_pack {
    int top;          /* opened with O_PATH: a file, a folder, a symlink; borrowed */
    const char *name; /* what it is called in the tar; ".": what is in it alone */
    bool one_mount;   /* what is mounted below is an empty folder */
    int out;          /* borrowed */
};

/* -EPIPE: nobody reads any more. *RET_LEFT_OUT: devices, pipes and sockets. */
must_use int tree_pack(const struct tree_pack *p, size_t *ret_left_out, struct err *err);
/* One line for people, to FD; none when N is 0. */
void tree_tell_left_out(size_t n, int fd);

struct tree_unpack {
    int in;   /* the tar, to its end; borrowed */
    int root; /* of a container, where TO is; -1: TO is ours, and no symlink below it is followed */
    const char *to;   /* a folder that is there gets what comes; else it becomes that */
    const char *name; /* what was asked for, by tree_name_of: all else is refused; NULL, ".": any */
    bool into;        /* it must be a folder that is there */
    bool changes;     /* DIR/.wh.NAME takes NAME away, with all that is in it */
    bool owners;      /* as the tar says, with the setuid bits; else they are the caller's */
    bool disks_only; /* nothing is made in a tmpfs: its pages would count for the caller's cgroup */
};

/* -ENODATA: not all of it came, or nothing. */
must_use int tree_unpack(const struct tree_unpack *u, size_t *ret_left_out, struct err *err);

/* The tar goes from IN to OUT, both borrowed, as far as it is that of PATH (sieve.h). */
must_use int tree_pass(int in, int out, const char *path, struct err *err);

/* What PATH is called in a tar: "/a/b" and "/a/b/" are b; what ends in "/." or is the root itself is ".", which means
 * what is in it. The result is BUF, or constant. */
enum { TREE_NAME_MAX = 256 };
const char *tree_name_of(const char *path, char buf[static TREE_NAME_MAX]);

/* What `cp` asks of a container. */
struct tree_copy {
    const char *path;
    const char *name; /* what is read is called so in the tar; NULL: as PATH says */
    bool write;       /* the tar becomes files */
    bool follow, one_mount;
    bool into, owners, changes, disks_only;
};

/* ROOT is the container's; TAR is read or written. Both are borrowed. */
must_use int tree_copy(const struct tree_copy *c, int root, int tar, size_t *ret_left_out,
                       struct err *err);

#endif
