// SPDX-License-Identifier: Apache-2.0
#include "walk.h"

#include <errno.h>

#include "proto/base/fd.h"
#include "proto/platform/os.h"
#include "proto/platform/sys.h"

static int visit(int parent, const char *name, unsigned depth, unsigned flags, walk_fn *fn,
                 void *ctx) {
    struct walk_entry e = {.parent = parent, .name = name, .depth = depth, .handle = -1};
    if (flags & WALK_HANDLES) {
        e.handle = openat(parent, name, OS_OPEN_HANDLE | O_NOFOLLOW | O_CLOEXEC);
        if (e.handle < 0 || fstat(e.handle, &e.st) < 0) e.error = -errno;
    } else if (fstatat(parent, name, &e.st, AT_SYMLINK_NOFOLLOW) < 0) {
        e.error = -errno;
    }
    int r = e.error == -ENOENT ? 0 : fn(&e, ctx);
    fd_close(&e.handle);
    return r;
}

static int open_directory(const struct walk_entry *e, unsigned flags) {
    const int mode = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
    if (flags & WALK_ONE_MOUNT)
        return sys_openat2(e->parent, e->name, (uint64_t) mode, 0, RESOLVE_NO_XDEV);
    int fd = e->handle >= 0 ? openat(e->handle, ".", mode) : openat(e->parent, e->name, mode);
    return fd < 0 ? -errno : fd;
}

int walk_children(const struct walk_entry *e, unsigned flags, walk_fn *fn, void *ctx) {
    if (e->depth > WALK_DEPTH_MAX) return -ELOOP;
    int fd = open_directory(e, flags);
    if (fd < 0) return fd == -ENOENT ? 0 : fd;
    auto_dir DIR *d = fdopendir(fd);
    if (!d) fd_close(&fd);
    for (const struct dirent *child; (child = fd_next_entry(d));) {
        int r = visit(fd, child->d_name, e->depth + 1, flags, fn, ctx);
        if (r) return r;
    }
    return -errno;
}

int walk_dir(int dir, unsigned flags, walk_fn *fn, void *ctx) {
    const struct walk_entry top = {.parent = dir, .name = ".", .handle = -1};
    return walk_children(&top, flags, fn, ctx);
}

int walk_path(int parent, const char *path, unsigned flags, walk_fn *fn, void *ctx) {
    return visit(parent, path, 0, flags, fn, ctx);
}
