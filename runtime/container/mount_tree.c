// SPDX-License-Identifier: Apache-2.0
#include "mount_tree.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "mounts.h"
#include "proto/base/fd.h"
#include "proto/platform/sys.h"

int mount_tree_isolate_thread(struct err *err) {
    int r = unshare(CLONE_NEWNS) < 0 ? -errno : 0;
    if (r == 0) r = sys_mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL);
    return r < 0 ? err_set(err, r, "cannot create a mount namespace") : 0;
}

int mount_tree_begin(int root, const char *scratch, struct err *err) {
    int r = mount_tree_isolate_thread(err);
    if (r < 0) return r;
    r = sys_move_mount(root, "", AT_FDCWD, scratch, MOVE_MOUNT_F_EMPTY_PATH);
    return r < 0 ? err_set(err, r, "cannot mount on %s", scratch) : 0;
}

int mount_tree_attach(int root, int mount, const char *target, bool file, struct err *err) {
    auto_fd int point = mounts__open_or_make(root, target, file, err);
    return point < 0 ? point : mounts__move(mount, point, err);
}

int mount_tree_make_read_only(int root, const char *target, bool create, struct err *err) {
    const struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};
    auto_fd int point = create ? mounts__open_or_make(root, target, false, NULL)
                               : sys_open_in_root(root, target, O_PATH, 0);
    if (point < 0) return 0;
    auto_fd int mount = sys_open_tree(point, "", OPEN_TREE_CLONE | AT_EMPTY_PATH);
    int r = mount < 0 ? mount : sys_mount_setattr(mount, "", AT_EMPTY_PATH, &read_only);
    if (r == 0) r = mounts__move(mount, point, NULL);
    return r < 0 ? err_set(err, r, "cannot make %s read-only", target) : 1;
}

/* Opens the longest prefix of PATH that exists, and returns the remainder in *RET_REST. */
static int open_longest_existing_prefix(int root, const char *path, const char **ret_rest) {
    char prefix[PATH_MAX];
    if (snprintf(prefix, sizeof prefix, "%s", path) >= PATH_MAX) return -ENAMETOOLONG;
    for (;;) {
        int fd = sys_open_in_root(root, *prefix ? prefix : "/", O_PATH, 0);
        *ret_rest = path + strlen(prefix);
        if (fd >= 0 || !*prefix) return fd;
        char *slash = strrchr(prefix, '/');
        *(slash ? slash : prefix) = 0;
    }
}

static int resolve_in_root(int root, const char *path, char ret[static PATH_MAX]) {
    char link[32];
    const char *rest = "";
    auto_fd int fd = open_longest_existing_prefix(root, path, &rest);
    if (fd < 0) return fd;
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    ssize_t n = readlink(link, ret, PATH_MAX);
    if (n < 0) return -errno;
    size_t len = (size_t) n;
    if (len + strlen(rest) + 2 > PATH_MAX) return -ENAMETOOLONG;
    for (rest += strspn(rest, "/"); *rest; rest += strspn(rest, "/"))
        for (ret[len++] = '/'; *rest && *rest != '/';) ret[len++] = *rest++;
    ret[len] = 0;
    return 0;
}

int mount_tree_resolve(int root, const char *path, char ret[static PATH_MAX], struct err *err) {
    int r = resolve_in_root(root, path, ret);
    return r < 0 ? err_set(err, r, "cannot resolve %s", path) : 0;
}

int mount_tree_clone_detached(int root, struct err *err) {
    int tree = sys_open_tree(root, "", OPEN_TREE_CLONE | AT_EMPTY_PATH | AT_RECURSIVE);
    return tree < 0 ? err_set(err, tree, "cannot clone the container's mounts") : tree;
}
