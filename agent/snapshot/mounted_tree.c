// SPDX-License-Identifier: Apache-2.0
#include "agent/snapshot/mounted_tree.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/subpath.h"
#include "proto/platform/mountinfo.h"
#include "proto/platform/sys.h"
#include "runtime/snapshot/restore_attrs.h"
#include "runtime/snapshot/store.h"

#define UNFINISHED_DIRECTORY "directory"

struct tree_entry {
    int dir;
    const char *name;
};

static int open_tree_entry(struct tree_entry e, unsigned flags) {
    return sys_openat2(e.dir, e.name, flags | O_CLOEXEC, 0, RESOLVE_NO_SYMLINKS);
}

static int open_tree_directory(struct tree_entry e) {
    return open_tree_entry(e, O_RDONLY | O_DIRECTORY);
}

/* ---- what stays in place ---- */

struct visible_mounts {
    const char *path;
    struct strv *points;
    int error;
};

/* The kernel also lists the mounts that a later mount hides. A file server that is down must not block this check. */
static void add_visible_mount(const struct mountinfo *m, void *ctx) {
    const int flags = AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC;
    struct visible_mounts *v = ctx;
    struct statx st;
    if (v->error || !subpath_of(m->point, v->path)) return;
    bool hidden = statx(AT_FDCWD, m->point, flags, 0, &st) < 0
                      ? errno == ENOENT || errno == ENOTDIR
                      : !(st.stx_attributes & STATX_ATTR_MOUNT_ROOT);
    if (!hidden) v->error = strv_add(v->points, m->point);
}

int mounted_tree_list_mount_points(const char *path, struct strv *ret) {
    struct visible_mounts v = {path, ret, 0};
    int r = mountinfo_each("/proc/self/mountinfo", add_visible_mount, &v);
    return r < 0 ? r : v.error;
}

static bool has_mount_at_or_below(const struct mounted_tree *t, const char *path) {
    for (size_t i = 0; i < t->mounts->n; i++)
        if (subpath_of(t->mounts->v[i], path)) return true;
    return false;
}

/* E is missing, an empty directory or an empty file, like a mount point while nothing is mounted. */
static bool is_missing_or_empty(struct tree_entry e) {
    struct stat st;
    auto_fd int fd = open_tree_entry(e, O_PATH);
    if (fd < 0 || fstat(fd, &st) < 0) return fd == -ENOENT;
    return S_ISREG(st.st_mode) ? !st.st_size : fd_is_empty_dir(fd);
}

/* PATH must be below t->path. */
static bool is_excluded_from_move(const struct mounted_tree *t, const char *path) {
    const char *name = subpath_of(path, t->path);
    if (strv_has(t->mounts, path)) return true;
    if (!strv_has(t->mounts, t->path)) return false;
    return snapstore_is_temp_name(name) ||
           (str_eq(name, "lost+found") && is_missing_or_empty((struct tree_entry){AT_FDCWD, path}));
}

static bool has_nothing_to_move(const struct mounted_tree *t, const char *path) {
    auto_dir DIR *d = opendir(path);
    for (const struct dirent *e; (e = fd_next_entry(d));) {
        auto_free char *below = mem_printf("%s/%s", path, e->d_name);
        if (!below) return false;
        if (is_excluded_from_move(t, below)) continue;
        if (!has_mount_at_or_below(t, below) || !has_nothing_to_move(t, below)) return false;
    }
    return errno == 0;
}

bool mounted_tree_is_empty(const char *path) {
    char real[PATH_MAX];
    auto_strv struct strv mounts = {0};
    if (!realpath(path, real)) return errno == ENOENT;
    return mounted_tree_list_mount_points(real, &mounts) == 0 &&
           has_nothing_to_move(&(struct mounted_tree){.path = real, .mounts = &mounts}, real);
}

const char *mounted_tree_find_mount_conflict(const struct mounted_tree *t, const char *name) {
    auto_fd int top = open_tree_directory((struct tree_entry){t->work, name});
    for (size_t i = 0; i < t->mounts->n; i++) {
        const char *below = subpath_of(t->mounts->v[i], t->path);
        if (below && (top < 0 || (*below && !is_missing_or_empty((struct tree_entry){top, below}))))
            return t->mounts->v[i];
    }
    return NULL;
}

/* ---- moves. PATH is that of FROM on the way out, and that of TO on the way in. ---- */

typedef int tree_move_fn(const struct mounted_tree *t, const char *path, struct tree_entry from,
                         struct tree_entry to);

static int rename_tree_entry(struct tree_entry from, struct tree_entry to) {
    return renameat(from.dir, from.name, to.dir, to.name) < 0 ? -errno : 0;
}

static int move_children(const struct mounted_tree *t, const char *path, int from, int to,
                         tree_move_fn *move) {
    auto_strv struct strv names = {0};
    int r = snapdir_list_sorted_names(from, SIZE_MAX, &names);
    for (size_t i = 0; r == 0 && i < names.n; i++) {
        const char *name = names.v[i];
        auto_free char *below = mem_printf("%s/%s", path, name);
        if (!below) return -ENOMEM;
        r = move(t, below, (struct tree_entry){from, name}, (struct tree_entry){to, name});
    }
    return r == 0 && (fsync(to) < 0 || fsync(from) < 0) ? -errno : r;
}

/* TO appears only with the attributes of ORIGINAL, because a move back copies them. Returns its descriptor. */
static int make_dir_with_same_attrs(int work, int original, struct tree_entry to) {
    const struct tree_entry unfinished = {work, UNFINISHED_DIRECTORY};
    if (mkdirat(work, unfinished.name, 0700) < 0 && errno != EEXIST) return -errno;
    auto_fd int fd = open_tree_directory(unfinished);
    int r = fd < 0 ? fd : restore_attrs_copy_from_fd(original, fd);
    if (r == 0) r = fsync(fd) < 0 ? -errno : rename_tree_entry(unfinished, to);
    return r < 0 ? r : steal_fd(&fd);
}

static int move_entry_out(const struct mounted_tree *t, const char *path, struct tree_entry from,
                          struct tree_entry to) {
    if (!str_eq(path, t->path) && is_excluded_from_move(t, path)) return 0;
    auto_fd int destination = open_tree_directory(to);
    if (destination < 0 && !has_mount_at_or_below(t, path)) return rename_tree_entry(from, to);
    auto_fd int source = open_tree_directory(from);
    if (source < 0) return source;
    if (destination == -ENOENT) destination = make_dir_with_same_attrs(t->work, source, to);
    if (destination < 0) return destination;
    return move_children(t, path, source, destination, move_entry_out);
}

static int move_entry_in(const struct mounted_tree *t, const char *path, struct tree_entry from,
                         struct tree_entry to) {
    struct stat st;
    if (!str_eq(path, t->path) && strv_has(t->mounts, path))
        return is_missing_or_empty(from) ? fd_remove_tree(from.dir, from.name) : -EXDEV;
    auto_fd int destination = open_tree_directory(to);
    if (destination < 0) return rename_tree_entry(from, to);
    auto_fd int source = open_tree_directory(from);
    if (source < 0) return source;
    int r = fstat(source, &st) < 0 ? -errno : restore_attrs_copy_from_fd(source, destination);
    if (r == 0) r = move_children(t, path, source, destination, move_entry_in);
    if (r < 0) return r;
    if (futimens(destination, (struct timespec[]){st.st_atim, st.st_mtim}) < 0) return -errno;
    return unlinkat(from.dir, from.name, AT_REMOVEDIR) < 0 ? -errno : 0;
}

static struct tree_entry top_entry(const struct mounted_tree *t) {
    return (struct tree_entry){t->parent, strrchr(t->path, '/') + 1};
}

static int fsync_moved_dirs(const struct mounted_tree *t) {
    return fsync(t->parent) < 0 || fsync(t->work) < 0 ? -errno : 0;
}

int mounted_tree_move_out(const struct mounted_tree *t, const char *name) {
    int r = move_entry_out(t, t->path, top_entry(t), (struct tree_entry){t->work, name});
    return r < 0 ? r : fsync_moved_dirs(t);
}

int mounted_tree_move_in(const struct mounted_tree *t, const char *name) {
    int r = move_entry_in(t, t->path, (struct tree_entry){t->work, name}, top_entry(t));
    return r < 0 ? r : fsync_moved_dirs(t);
}
