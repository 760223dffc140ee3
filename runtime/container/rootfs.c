// SPDX-License-Identifier: Apache-2.0
/* Sets up the container's root, /proc, /sys and /dev before the workload exists. The root is mounted over "/" in a
 * private mount namespace and accessed by descriptor; it has a host path only if hooks need one. */
#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "cgroup_tree.h"
#include "child.h"
#include "mounts.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/paths.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "proto/platform/sys.h"
#include "terminal.h"

enum { UMOUNT_DETACH = 2 };

static const unsigned locked = MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV | MOUNT_ATTR_NOEXEC;

static unsigned read_only(const struct child *c) {
    return c->spec->privileged ? 0 : MOUNT_ATTR_RDONLY;
}

int rootfs__private(struct child *c, struct err *err) {
    (void) c;
    int r = sys_mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL);
    return r < 0 ? err_set(err, r, "cannot make all mounts private") : 0;
}

int rootfs__attach(struct child *c, struct err *err) {
    char place[PATHS_FULL_MAX] = "/";
    if (c->spec->n_hooks || c->spec->memory)
        snprintf(place, sizeof place, "%s/rootfs", c->spec->bundle);
    c->root = c->fds[c->spec->fd_root];
    int r = sys_move_mount(c->root, "", AT_FDCWD, place, MOVE_MOUNT_F_EMPTY_PATH);
    return r < 0 ? err_set(err, r, "cannot mount the root file system on %s", place)
                 : mounts__set_nodev(c, c->root, err);
}

/* M, a mount or what making one said, is the kernel's: nobody mounts anything on it. */
static int guard(struct child *c, int m) {
    if (m < 0) return m;
    ensure(c->n_kernels < array_len(c->kernels));
    c->kernels[c->n_kernels++] = mounts__id(m);
    return 0;
}

int rootfs__proc(struct child *c, struct err *err) {
    auto_fd int m = mounts__put(c->root, "proc", "proc", NULL, locked, err);
    return guard(c, m);
}

/* --- /sys --- */

/* What programs size themselves by, and their own links. Of the rest much is open to any root, also on a read-only mount,
 * and to read it acts on the machine: the registers of a PCI device are files there, and so is the making of a zram disk. */
static const char *const tenants_sys[CHILD_SYS_PARTS] = {
    "class/net",
    "devices/system/clocksource",
    "devices/system/cpu",
    "devices/system/node",
    "devices/virtual/net",
    "kernel/mm/hugepages",
    "kernel/mm/transparent_hugepage",
};

static int show_part(struct child *c, int whole, int top, const char *path, struct err *err) {
    auto_fd int m = sys_open_tree(whole, path, OPEN_TREE_CLONE | AT_SYMLINK_NOFOLLOW);
    if (m == -ENOENT) return 0; /* not in every kernel */
    if (m < 0) return err_set(err, m, "cannot clone /sys/%s", path);
    auto_fd int target = mounts__open_or_make(top, path, false, err);
    int r = target < 0 ? target : mounts__move(m, target, err);
    return r < 0 ? r : guard(c, m);
}

/* The whole, to be cloned from, lies in the host's tree of our namespace, and goes with that. */
static int make_tenants_sys(struct child *c, struct err *err) {
    static const struct mount_option options[] = {{"mode", "755"}, {"size", "4k"}, {NULL, NULL}};
    auto_fd int whole = mounts__new_fs("sysfs", NULL, locked | MOUNT_ATTR_RDONLY, err);
    if (whole < 0) return whole;
    int r = sys_move_mount(whole, "", AT_FDCWD, "/sys", MOVE_MOUNT_F_EMPTY_PATH);
    if (r < 0) return err_set(err, r, "cannot mount a sysfs");

    auto_fd int top = mounts__put(c->root, "sys", "tmpfs", options, locked, err);
    r = guard(c, top);
    for (size_t i = 0; r == 0 && i < array_len(tenants_sys); i++)
        r = show_part(c, whole, top, tenants_sys[i], err);
    auto_fd int cgroups = r < 0 ? r : mounts__open_or_make(top, "fs/cgroup", false, err);
    if (cgroups < 0) return cgroups;

    const struct mount_attr a = {.attr_set = MOUNT_ATTR_RDONLY};
    r = sys_mount_setattr(top, "", AT_EMPTY_PATH, &a);
    return r < 0 ? err_set(err, r, "cannot make /sys read-only") : 0;
}

int rootfs__sys(struct child *c, struct err *err) {
    if (c->spec->guard_proc) return make_tenants_sys(c, err);
    auto_fd int m = mounts__put(c->root, "sys", "sysfs", NULL, locked | read_only(c), err);
    return guard(c, m);
}

/* --- cgroups, read-only: programs size themselves by their limits --- */

/* "cpu,cpuacct" -> the flags of a v1 mount. */
static size_t controller_options(char *list, struct mount_option *o, size_t max) {
    size_t n = 0;
    for (char *word = list; word && n < max;) {
        char *comma = strchr(word, ',');
        if (comma) *comma = 0;
        o[n++] = (struct mount_option){word, NULL};
        word = comma ? comma + 1 : NULL;
    }
    return n;
}

static int mount_v1(struct child *c, int top, const struct cgroup_tree *t, struct err *err) {
    char name[CGROUP_CONTROLLERS_MAX], list[CGROUP_CONTROLLERS_MAX];
    struct mount_option o[9] = {{NULL, NULL}};
    memcpy(name, t->controllers, sizeof name);
    memcpy(list, t->controllers, sizeof list);
    (void) controller_options(list, o, array_len(o) - 1);
    auto_fd int m = mounts__put_new(top, name, "cgroup", o, locked | read_only(c), err);
    int r = guard(c, m);
    if (r < 0) return r;
    if (!strchr(name, ',')) return 0;
    for (size_t i = 0; o[i].key; i++) /* "cpu" leads to "cpu,cpuacct" */
        if (symlinkat(name, top, o[i].key) < 0) return err_set(err, -errno, "link %s", o[i].key);
    return 0;
}

static int mount_all_v1(struct child *c, const struct cgroup_forest *f, struct err *err) {
    static const struct mount_option options[] = {{"mode", "755"}, {"size", "64k"}, {NULL, NULL}};
    auto_fd int top = mounts__put(c->root, "sys/fs/cgroup", "tmpfs", options, locked, err);
    int r = guard(c, top);
    for (size_t i = 0; r == 0 && i < f->n_v1; i++) {
        if (str_starts(f->v1[i].controllers, "name=")) continue;
        r = mount_v1(c, top, &f->v1[i], err);
        if (r < 0) return err_wrap(err, r, "cgroup %s", f->v1[i].controllers);
    }
    if (r < 0) return r;
    struct mount_attr a = {.attr_set = MOUNT_ATTR_RDONLY};
    r = sys_mount_setattr(top, "", AT_EMPTY_PATH, &a);
    return r < 0 ? err_set(err, r, "cannot make /sys/fs/cgroup read-only") : 0;
}

int rootfs__cgroup(struct child *c, struct err *err) {
    const struct cgroup_forest *f = cgroup__forest();
    if (!*c->cgroup || f->mode == CGROUP_MODE_NONE) return 0;
    if (f->mode != CGROUP_MODE_V2) return mount_all_v1(c, f, err);
    auto_fd int m =
        mounts__put(c->root, "sys/fs/cgroup", "cgroup2", NULL, locked | read_only(c), err);
    return guard(c, m);
}

/* --- /dev --- */

static const struct {
    const char *name;
    unsigned major, minor;
} nodes[] = {{"null", 1, 3},   {"zero", 1, 5},    {"full", 1, 7},
             {"random", 1, 8}, {"urandom", 1, 9}, {"tty", 5, 0}};

static const struct {
    const char *name, *target;
} links[] = {{"fd", "/proc/self/fd"},       {"stdin", "/proc/self/fd/0"},
             {"stdout", "/proc/self/fd/1"}, {"stderr", "/proc/self/fd/2"},
             {"ptmx", "pts/ptmx"},          {"core", "/proc/kcore"}};

static int make_nodes(int dev, struct err *err) {
    for (size_t i = 0; i < array_len(nodes); i++)
        if (mknodat(dev, nodes[i].name, S_IFCHR | 0666, makedev(nodes[i].major, nodes[i].minor)) <
            0)
            return err_set(err, -errno, "cannot make /dev/%s", nodes[i].name);
    for (size_t i = 0; i < array_len(links); i++)
        if (symlinkat(links[i].target, dev, links[i].name) < 0)
            return err_set(err, -errno, "cannot make /dev/%s", links[i].name);
    return 0;
}

/* Ours become mounts of their own, and so are the only ones that work there. */
static int shut_other_nodes(const struct child *c, int dev, struct err *err) {
    for (size_t i = 0; c->spec->guard_proc && i < array_len(nodes); i++) {
        auto_fd int m = sys_open_tree(dev, nodes[i].name, OPEN_TREE_CLONE);
        int r = m < 0 ? m : sys_move_mount(m, "", dev, nodes[i].name, MOVE_MOUNT_F_EMPTY_PATH);
        if (r < 0) return err_set(err, r, "cannot mount /dev/%s", nodes[i].name);
    }
    return mounts__set_nodev(c, dev, err);
}

/* Masks and standard input rest on it: prove that it is the real one. */
static int open_null(int dev, struct err *err) {
    auto_fd int fd = openat(dev, "null", O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_NOCTTY);
    struct stat st;
    if (fd < 0 || fstat(fd, &st) < 0) return err_set(err, -errno, "cannot open /dev/null");
    if (!S_ISCHR(st.st_mode) || st.st_rdev != makedev(1, 3))
        return err_say(err, -EPERM, "/dev/null is not the null device");
    return steal_fd(&fd);
}

static int make_pts(struct child *c, int dev, struct err *err) {
    auto_fd int pts = c->devpts >= 0
                          ? steal_fd(&c->devpts)
                          : terminal__make_instance(c->spec->relayed, c->process.first_id, err);
    auto_fd int target = pts < 0 ? pts : mounts__plain_dir(dev, "pts", err);
    int r = target < 0 ? target : mounts__move(pts, target, err);
    return r < 0 ? r : guard(c, pts);
}

/* A namespace's shared memory is its /dev/shm, too: another sandbox's, or by path of the host,
 * whose tree is still here. */
static int bind_shm(const struct child *c, int dev, struct err *err) {
    auto_fd int shm =
        c->spec->host_ipc ? sys_open_tree(AT_FDCWD, "/dev/shm", OPEN_TREE_CLONE) : c->shm;
    if (shm < 0) return err_set(err, shm, "the host's /dev/shm");
    struct mount_attr a = {.attr_set = locked};
    int r = sys_mount_setattr(shm, "", AT_EMPTY_PATH, &a);
    if (r < 0) return err_set(err, r, "the shared /dev/shm");
    auto_fd int target = mounts__plain_dir(dev, "shm", err);
    if (target < 0) return target;
    if ((r = mounts__move(shm, target, err)) < 0) return r;
    auto_fd int q = mounts__put_new(dev, "mqueue", "mqueue", NULL, locked, err);
    return q < 0 ? q : 0;
}

int rootfs__dev(struct child *c, struct err *err) {
    static const struct mount_option dev_options[] = {
        {"mode", "755"}, {"size", "65536k"}, {NULL, NULL}};
    char size[24];
    unsigned long long shm = c->spec->shm_bytes ? c->spec->shm_bytes : DEFAULT_SHM_BYTES;
    snprintf(size, sizeof size, "%llu", shm);
    const struct mount_option shm_options[] = {{"mode", "1777"}, {"size", size}, {NULL, NULL}};

    auto_fd int dev = mounts__put(c->root, "dev", "tmpfs", dev_options, MOUNT_ATTR_NOSUID, err);
    if (dev < 0) return dev;
    int r = make_nodes(dev, err);
    if (r == 0) r = shut_other_nodes(c, dev, err);
    if (r < 0) return r;
    if ((c->null = open_null(dev, err)) < 0) return c->null;
    if ((r = make_pts(c, dev, err)) < 0) return r;
    if (c->spec->host_ipc || c->shm >= 0) return bind_shm(c, dev, err);
    auto_fd int m = mounts__put_new(dev, "shm", "tmpfs", shm_options, locked, err);
    if (m < 0) return m;
    auto_fd int q = mounts__put_new(dev, "mqueue", "mqueue", NULL, locked, err);
    return q < 0 ? q : 0;
}

/* By descriptor of the terminal itself: no name below /dev/pts is looked up. */
int rootfs__console(struct child *c, struct err *err) {
    if (!c->process.tty) return 0;
    auto_fd int dev = mounts__plain_dir(c->root, "dev", err);
    if (dev < 0) return dev;
    auto_fd int target = mounts__open_or_make(dev, "console", true, err);
    if (target < 0) return target;
    auto_fd int m = sys_open_tree(c->process.stdio[0], "", OPEN_TREE_CLONE | AT_EMPTY_PATH);
    if (m < 0) return err_set(err, m, "cannot bind the terminal");
    return mounts__move(m, target, err);
}

/* --- leaving the host's tree --- */

int rootfs__lock(struct child *c, struct err *err) {
    struct mount_attr a = {.attr_set = MOUNT_ATTR_RDONLY};
    int r = c->spec->read_only ? sys_mount_setattr(c->root, "", AT_EMPTY_PATH, &a) : 0;
    return r < 0 ? err_set(err, r, "cannot make the root file system read-only") : 0;
}

int rootfs__pivot(struct child *c, struct err *err) {
    int r = rootfs__lock(c, err);
    if (r < 0) return r;
    if (fchdir(c->root) < 0) return err_set(err, -errno, "cannot enter the root file system");
    if ((r = sys_pivot_root(".", ".")) < 0) return err_set(err, r, "pivot_root");
    /* The old root now lies on top of the new one. */
    if ((r = sys_umount2(".", UMOUNT_DETACH)) < 0)
        return err_set(err, r, "cannot leave the old root file system");
    if (chdir("/") < 0) return err_set(err, -errno, "cannot enter the root file system");
    return 0;
}
