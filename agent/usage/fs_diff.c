// SPDX-License-Identifier: Apache-2.0
#include "agent/usage/fs_diff.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>

#include "proto/base/fd.h"
#include "proto/platform/sys.h"
#include "runtime/fs/walk.h"

struct walk {
    struct fs_diff *w;
    char path[PATH_MAX];
    size_t len; /* of the current directory in path */
};

static bool is_whiteout(const struct stat *st) {
    return S_ISCHR(st->st_mode) && st->st_rdev == 0;
}

static bool exists_in_layers(const struct strv *layers, const char *path) {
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

static int visit(const struct walk_entry *e, void *ctx) {
    struct walk *k = ctx;
    struct fs_diff *w = k->w;
    size_t len = k->len, n = strlen(e->name);
    if (w->unwanted && *w->unwanted) return 1;
    if (e->error) return 0;
    if (len + n + 2 > sizeof k->path) {
        w->unseen++;
        return 0;
    }
    k->path[len] = '/';
    memcpy(k->path + len + 1, e->name, n + 1);
    if (S_ISLNK(e->st.st_mode) && str_eq(k->path, "/etc/mtab"))
        return 0; /* the runtime creates this symlink */
    if (w->each)
        w->each(w->ctx,
                is_whiteout(&e->st)                    ? 'D'
                : exists_in_layers(w->layers, k->path) ? 'C'
                                                       : 'A',
                k->path);
    k->len = len + 1 + n;
    if (!S_ISDIR(e->st.st_mode))
        w->bytes += (uint64_t) e->st.st_size;
    else if (walk_children(e, WALK_ONE_MOUNT, visit, k) < 0)
        w->unseen++;
    k->len = len;
    return 0;
}

void fs_diff_scan(const char *folder, struct fs_diff *w) {
    auto_fd int dir = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int r = dir < 0 ? -errno : walk_dir(dir, 0, visit, &(struct walk){.w = w});
    if (r < 0 && r != -ENOENT) w->unseen++;
}
