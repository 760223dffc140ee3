// SPDX-License-Identifier: Apache-2.0
#include "agent/usage/fs_diff.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>

#include "proto/base/fd.h"
#include "proto/platform/sys.h"

struct walk {
    struct fs_diff *w;
    char path[PATH_MAX];
};

static bool is_whiteout(const struct stat *st) {
    return S_ISCHR(st->st_mode) && st->st_rdev == 0;
}

static bool is_below(const struct strv *layers, const char *path) {
    struct stat st;
    for (size_t i = 0; i < layers->n; i++) {
        auto_fd int top = open(layers->v[i], O_PATH | O_DIRECTORY | O_CLOEXEC);
        auto_fd int fd = top < 0 ? -1
                                 : sys_openat2(top, path + 1, O_PATH | O_NOFOLLOW | O_CLOEXEC, 0,
                                               RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS);
        if (fd >= 0 && fstat(fd, &st) == 0) return !is_whiteout(&st);
    }
    return false;
}

static void walk(struct walk *k, int parent, const char *name, size_t len, unsigned depth);

static void visit(struct walk *k, int dir, const char *name, size_t len, unsigned depth) {
    struct fs_diff *w = k->w;
    struct stat st;
    size_t n = strlen(name);
    if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0) return;
    if (len + n + 2 > sizeof k->path || depth > FS_DIFF_DEPTH_MAX) {
        w->unseen++;
        return;
    }
    k->path[len] = '/';
    memcpy(k->path + len + 1, name, n + 1);
    if (w->each)
        w->each(w->ctx, is_whiteout(&st) ? 'D' : is_below(w->layers, k->path) ? 'C' : 'A', k->path);
    if (S_ISDIR(st.st_mode))
        walk(k, dir, name, len + 1 + n, depth + 1);
    else
        w->bytes += (uint64_t) st.st_size;
}

static void walk(struct walk *k, int parent, const char *name, size_t len, unsigned depth) {
    auto_fd int dir = sys_openat2(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0,
                                  depth ? RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV : 0);
    DIR *d = dir < 0 ? NULL : fd_entries(dir);
    if (!d) {
        k->w->unseen += dir != -ENOENT;
        return;
    }
    for (struct dirent *e; !(k->w->unwanted && *k->w->unwanted) && (e = readdir(d));)
        if (!str_eq(e->d_name, ".") && !str_eq(e->d_name, ".."))
            visit(k, dir, e->d_name, len, depth);
    (void) closedir(d);
}

void fs_diff_scan(const char *folder, struct fs_diff *w) {
    struct walk k = {.w = w};
    walk(&k, AT_FDCWD, folder, 0, 0);
}
