// SPDX-License-Identifier: Apache-2.0
/* Masks sensitive paths in the freshly mounted /proc and /sys, or makes them read-only. Follows no symlinks, and
 * covers files with the null device that rootfs.c has verified. */
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "child.h"
#include "mounts.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"

enum { CPUS_MAX = 8192 };

static const char *const masked[] = {
    "proc/acpi",       "proc/asound",        "proc/interrupts",  "proc/kcore",
    "proc/keys",       "proc/latency_stats", "proc/sched_debug", "proc/scsi",
    "proc/timer_list", "proc/timer_stats",   "sys/firmware",     "sys/devices/virtual/powercap",
};
/* Of the node's hardware and file systems; the last has every processor do work. */
static const char *const masked_for_tenants[] = {"proc/bus", "proc/driver", "proc/fs", "proc/irq",
                                                 "proc/sys/vm/stat_refresh"};
static const char *const read_only[] = {"proc/bus", "proc/fs", "proc/irq", "proc/sys",
                                        "proc/sysrq-trigger"};

static int open_plain(int root, const char *path) {
    return sys_openat2(root, path, O_PATH | O_NOFOLLOW, 0, RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS);
}

/* One empty read-only tmpfs covers all folders: the first time it is moved, then cloned from its
 * place (Linux 6.1 clones only what is attached). */
static int cover_folder(int *empty, int target, struct err *err) {
    static const struct mount_option options[] = {{"mode", "555"}, {"size", "4k"}, {NULL, NULL}};
    unsigned attr = MOUNT_ATTR_RDONLY | MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV | MOUNT_ATTR_NOEXEC;
    if (*empty < 0) {
        *empty = mounts__new_fs("tmpfs", options, attr, err);
        return *empty < 0 ? *empty : mounts__move(*empty, target, err);
    }
    auto_fd int m = sys_open_tree(*empty, "", OPEN_TREE_CLONE | AT_EMPTY_PATH);
    return m < 0 ? err_set(err, m, "cannot clone the empty directory")
                 : mounts__move(m, target, err);
}

static int cover(const struct child *c, int *empty, int target, struct err *err) {
    struct stat st;
    if (fstat(target, &st) < 0) return err_set(err, -errno, "stat");
    if (S_ISDIR(st.st_mode)) return cover_folder(empty, target, err);
    auto_fd int m = sys_open_tree(c->null, "", OPEN_TREE_CLONE | AT_EMPTY_PATH);
    return m < 0 ? err_set(err, m, "cannot clone /dev/null") : mounts__move(m, target, err);
}

/* TARGET is what the open said; a path that is not there needs no mask. */
static int mask(const struct child *c, int *empty, int target, const char *path, struct err *err) {
    if (target == -ENOENT) return 0;
    auto_fd int fd = target;
    /* On a shared mount of the host's /sys, a mask would propagate to the host. */
    if (fd >= 0 && str_starts(path, "sys/") && !mounts__is_kernel_fs(c, fd)) return 0;
    int r = fd < 0 ? err_set(err, fd, "cannot open it") : cover(c, empty, fd, err);
    return r < 0 ? err_wrap(err, r, "cannot mask %s", path) : 0;
}

/* A machine without them on its first CPU has them on none. */
static int mask_throttles(const struct child *c, int *empty, struct err *err) {
    for (int i = 0; i < CPUS_MAX; i++) {
        char path[64];
        snprintf(path, sizeof path, "sys/devices/system/cpu/cpu%d/thermal_throttle", i);
        int fd = open_plain(c->root, path);
        if (fd == -ENOENT) return 0;
        int r = mask(c, empty, fd, path, err);
        if (r < 0) return r;
    }
    return 0;
}

static int make_read_only(int root, const char *path, struct err *err) {
    auto_fd int target = open_plain(root, path);
    if (target == -ENOENT) return 0;
    if (target < 0) return err_set(err, target, "cannot open %s", path);
    auto_fd int m = sys_open_tree(target, "", OPEN_TREE_CLONE | AT_EMPTY_PATH);
    if (m < 0) return err_set(err, m, "cannot clone %s", path);
    struct mount_attr a = {.attr_set = MOUNT_ATTR_RDONLY};
    int r = sys_mount_setattr(m, "", AT_EMPTY_PATH, &a);
    if (r < 0) return err_set(err, r, "cannot make %s read-only", path);
    return mounts__move(m, target, err);
}

static bool is_roots_alone(int dir, const char *name) {
    struct stat st;
    return fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && !(st.st_mode & S_IROTH);
}

/* The kernel has one owner and one mode of /proc/meminfo and its like for all mounts, the node's too, and lets root of any
 * container change them. Links lead to what is a process's own. What the node's users may not read is masked. */
static int guard_proc(const struct child *c, int *empty, struct err *err) {
    const int root = c->root;
    alignas(struct dirent64) char entries[4096];
    char path[sizeof "proc/" + NAME_MAX];
    auto_fd int proc =
        sys_openat2(root, "proc", O_RDONLY | O_DIRECTORY, 0, RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS);
    if (proc < 0) return err_set(err, proc, "cannot open /proc");
    ssize_t n;
    while ((n = getdents64(proc, entries, sizeof entries)) > 0) {
        for (ssize_t at = 0; at < n;) {
            const struct dirent64 *e = (const void *) (entries + at);
            at += e->d_reclen;
            if (e->d_type == DT_LNK || *e->d_name == '.' || isdigit((unsigned char) *e->d_name))
                continue;
            snprintf(path, sizeof path, "proc/%.*s", NAME_MAX, e->d_name);
            int r = make_read_only(root, path, err);
            if (r == 0 && is_roots_alone(proc, e->d_name))
                r = mask(c, empty, open_plain(root, path), path, err);
            if (r < 0) return r;
        }
    }
    return n < 0 ? err_set(err, -errno, "cannot read /proc") : 0;
}

int masks__apply(struct child *c, struct err *err) {
    auto_fd int empty = -1;
    /* In a user namespace, root owns none of these files, so their permissions suffice. */
    bool each_entry = c->spec->guard_proc && !c->process.first_id;
    int r = each_entry ? guard_proc(c, &empty, err) : 0;
    bool usual = !c->spec->privileged && !c->spec->system_paths_unconfined;
    for (size_t i = 0; usual && !each_entry && r == 0 && i < array_len(read_only); i++)
        r = make_read_only(c->root, read_only[i], err);
    for (size_t i = 0; c->spec->guard_proc && r == 0 && i < array_len(masked_for_tenants); i++)
        r = mask(c, &empty, open_plain(c->root, masked_for_tenants[i]), masked_for_tenants[i], err);
    for (size_t i = 0; usual && r == 0 && i < array_len(masked); i++)
        r = mask(c, &empty, open_plain(c->root, masked[i]), masked[i], err);
    if (usual && r == 0) r = mask_throttles(c, &empty, err);
    for (size_t i = 0; r == 0 && i < c->spec->n_masked_paths; i++) {
        const char *path = c->spec->masked_paths[i];
        r = mask(c, &empty, sys_open_in_root(c->root, path, O_PATH, 0), path, err);
    }
    return r;
}
