// SPDX-License-Identifier: Apache-2.0
#include "sandbox_root.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "cli/images/files.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"

enum { LINKS_MAX = 40 };

/* --- the list: each entry is a mode, a path and a NUL ----------------------------------------- */

void sandbox_root_add(struct buf *list, enum sandbox_root_mode way, const char *path) {
    if (!path || *path != '/') return;
    buf_putc(list, (char) way);
    buf_add(list, path, strlen(path) + 1);
}

int sandbox_root_save(const struct buf *list, const char *dir, struct err *err) {
    if (buf_error(list)) return err_set(err, buf_error(list), "cannot list the files of the build");
    return files_write_in_dir(dir, buf_str(list), list->len, err, "shown");
}

/* --- one path; the new root is the working directory, so the host's "/a" is "a" --------------- */

static int ignore_eexist(int result) {
    return result < 0 && errno != EEXIST ? -errno : 0;
}

/* Recreates the symlink REAL, and prepends its target to *REST. */
static int recreate_and_follow_symlink(const char *real, char **rest) {
    char to[PATH_MAX];
    ssize_t n = readlink(real, to, sizeof to - 1);
    if (n < 0) return -errno;
    to[n] = 0;
    char *both = need(mem_printf("%s/%s", to, *rest));
    mem_free(*rest);
    *rest = both;
    return ignore_eexist(symlink(to, real + 1));
}

/* Moves the next component of REST to REAL. Returns false for "", "." and "..". */
static bool consume_component(char *rest, char **real) {
    size_t n = strcspn(rest, "/");
    auto_free char *name = need(mem_strndup(rest, n));
    const char *next = rest + n + strspn(rest + n, "/");
    memmove(rest, next, strlen(next) + 1);
    if (!n) **real = 0;
    if (str_eq(name, "..") && **real) *strrchr(*real, '/') = 0;
    if (!n || str_eq(name, ".") || str_eq(name, "..")) return false;
    char *longer = need(mem_printf("%s/%s", *real, name));
    mem_free(*real);
    *real = longer;
    return true;
}

/* Recreates the directories and symlinks that lead to PATH, and a mount point for it. *RET is the
 * resolved path; the caller frees it. */
static int create_mount_point(const char *path, char **ret) {
    auto_free char *rest = need(mem_strdup(path)), *real = need(mem_strdup(""));
    int r = 0;
    for (unsigned links = 0; r == 0 && *rest;) {
        struct stat st;
        if (!consume_component(rest, &real)) continue;
        if (lstat(real, &st) < 0) return -ENOENT; /* Buildah could not open it either */
        if (S_ISLNK(st.st_mode)) {
            r = ++links > LINKS_MAX ? -ENOENT : recreate_and_follow_symlink(real, &rest);
            *strrchr(real, '/') = 0;
        } else {
            r = ignore_eexist(S_ISDIR(st.st_mode) ? mkdir(real + 1, 0755)
                                                  : mknod(real + 1, S_IFREG, 0));
        }
    }
    if (r == 0) *ret = steal_ptr(&real);
    return r;
}

static int bind_mount_host_path(enum sandbox_root_mode way, const char *path) {
    static const struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};
    auto_free char *real = NULL;
    struct stat st;
    int r = create_mount_point(path, &real);
    if (r < 0) return r;
    auto_fd int fd = sys_openat2(AT_FDCWD, real, O_PATH | O_CLOEXEC, 0, RESOLVE_NO_SYMLINKS);
    if (fd < 0 || fstat(fd, &st) < 0) return fd < 0 ? fd : -errno;
    if (way == SANDBOX_ROOT_FILE && S_ISDIR(st.st_mode)) return 0;
    auto_fd int tree =
        sys_open_tree(fd, "", AT_EMPTY_PATH | AT_RECURSIVE | OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (tree < 0) return tree;
    unsigned depth = way == SANDBOX_ROOT_ABOVE ? 0 : AT_RECURSIVE;
    if (way != SANDBOX_ROOT_WRITE)
        r = sys_mount_setattr(tree, "", AT_EMPTY_PATH | depth, &read_only);
    return r < 0 ? r : sys_move_mount(tree, "", AT_FDCWD, real + 1, MOVE_MOUNT_F_EMPTY_PATH);
}

/* --- the whole root --------------------------------------------------------------------------- */

static int bind_mount_host_paths(const char *list, size_t n, struct err *err) {
    for (const char *at = list; at < list + n; at += strlen(at) + 1) {
        int r = bind_mount_host_path((enum sandbox_root_mode) at[0], at + 1);
        if (r < 0 && r != -ENOENT)
            return err_set(err, r, "cannot mount %s in the build sandbox", at + 1);
    }
    return 0;
}

/* Masks the /proc files that expose kernel memory. */
static int mask_proc_files(void) {
    static const char *const all[] = {"proc/kcore", "proc/keys", "proc/kmsg"};
    for (size_t i = 0; i < array_len(all); i++) {
        int r = sys_mount("dev/null", all[i], NULL, MS_BIND, NULL);
        if (r < 0 && r != -ENOENT) return r;
    }
    return 0;
}

static int change_root(void) {
    int r = sys_pivot_root(".", ".");
    if (r == 0) r = sys_umount2(".", MNT_DETACH);
    if (r == 0 && chdir("/") < 0) r = -errno;
    return r < 0 ? r : sys_mount(NULL, "/", NULL, MS_PRIVATE, NULL);
}

int sandbox_root_enter(const char *dir, bool masks_proc, struct err *err) {
    auto_free char *path = need(mem_printf("%s/shown", dir)), *list = NULL,
                   *root = need(mem_printf("%s/empty", dir));
    size_t n;
    int r = fd_read_file(AT_FDCWD, path, SANDBOX_ROOT_LIST_MAX, &list, &n);
    if (r < 0) return err_set(err, r, "cannot read %s", path);
    r = sys_mount("room", root, "tmpfs", MS_NOSUID | MS_NODEV, "mode=755");
    /* Otherwise the recursive bind of DIR would include the new root itself. */
    if (r == 0) r = sys_mount(NULL, root, NULL, MS_UNBINDABLE, NULL);
    if (r == 0 && chdir(root) < 0) r = -errno;
    if (r == 0 && bind_mount_host_paths(list, n, err) < 0) return err->code;
    if (r == 0 && masks_proc) r = mask_proc_files();
    if (r == 0) r = change_root();
    return r < 0 ? err_set(err, r, "cannot set up the build sandbox's root") : 0;
}
