// SPDX-License-Identifier: Apache-2.0
/* Applies the spec's mounts. Targets are resolved by descriptor inside the container's root, so concurrent changes
 * to a shared volume cannot cause an escape. */
#include "mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <linux/mount.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "child.h"
#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"

enum { SYMLINKS_MAX = 40 };

/* --- the walk --- */

struct walk {
    int root;
    int at;              /* where the walk is */
    int symlinks;        /* followed so far */
    char done[PATH_MAX]; /* the way to `at` from the root, no symlink in it */
    char rest[PATH_MAX]; /* still to go */
};

static int walk_to(struct walk *w, int fd) {
    fd_close(&w->at);
    w->at = fd;
    return fd < 0 ? fd : 0;
}

static int walk_reopen(struct walk *w) {
    return walk_to(w, sys_openat2(w->root, w->done[0] ? w->done : ".", O_PATH | O_DIRECTORY, 0,
                                  RESOLVE_IN_ROOT | RESOLVE_NO_SYMLINKS));
}

static int walk_up(struct walk *w) {
    char *slash = strrchr(w->done, '/');
    *(slash ? slash : w->done) = 0;
    return walk_reopen(w);
}

static int walk_link(struct walk *w, int link) {
    char target[PATH_MAX];
    if (++w->symlinks > SYMLINKS_MAX) return -ELOOP;
    ssize_t got = readlinkat(link, "", target, sizeof target);
    if (got < 0) return -errno;
    size_t n = (size_t) got, rest = strlen(w->rest);
    if (n + rest + 2 > sizeof w->rest) return -ENAMETOOLONG;
    memmove(w->rest + n + 1, w->rest, rest + 1);
    memcpy(w->rest, target, n);
    w->rest[n] = '/';
    if (target[0] != '/') return 0;
    w->done[0] = 0;
    return walk_reopen(w);
}

/* What is missing: a folder, or at the end of the way a file. */
static int make(int at, const char *name, bool file) {
    if (!file) return mkdirat(at, name, 0755) < 0 && errno != EEXIST ? -errno : 0;
    int flags = O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC | O_NOCTTY;
    auto_fd int fd = openat(at, name, flags, 0644);
    return fd < 0 && errno != EEXIST ? -errno : 0;
}

static int walk_into(struct walk *w, const char *name, bool file) {
    auto_fd int fd = -1;
    for (int tries = 0;; tries++) {
        fd = sys_openat2(w->at, name, O_PATH | O_NOFOLLOW, 0,
                         RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS);
        if (fd != -ENOENT || tries == 2) break;
        int r = make(w->at, name, file);
        if (r < 0) return r;
    }
    struct stat st;
    if (fd < 0) return fd;
    if (fstat(fd, &st) < 0) return -errno;
    if (S_ISLNK(st.st_mode)) return walk_link(w, fd);
    size_t have = strlen(w->done);
    if (have + strlen(name) + 2 > sizeof w->done) return -ENAMETOOLONG;
    snprintf(w->done + have, sizeof w->done - have, "%s%s", have ? "/" : "", name);
    return walk_to(w, steal_fd(&fd));
}

/* Cut the first word off w->rest. */
static void next_word(struct walk *w, char *word, size_t size, bool *ret_last) {
    char *from = w->rest + strspn(w->rest, "/");
    size_t n = strcspn(from, "/");
    char *behind = from + n + strspn(from + n, "/");
    size_t keep = n < size ? n : size - 1;
    memcpy(word, from, keep);
    word[keep] = 0;
    *ret_last = *behind == 0;
    memmove(w->rest, behind, strlen(behind) + 1);
}

static int walk(struct walk *w, bool file) {
    char word[NAME_MAX + 2];
    bool last;
    int r = walk_reopen(w);
    while (r == 0 && w->rest[strspn(w->rest, "/")]) {
        next_word(w, word, sizeof word, &last);
        if (strlen(word) > NAME_MAX) return -ENAMETOOLONG;
        if (str_eq(word, ".")) continue;
        r = str_eq(word, "..") ? walk_up(w) : walk_into(w, word, file && last);
    }
    return r;
}

int mounts__open_or_make(int root, const char *path, bool file, struct err *err) {
    int fd = sys_open_in_root(root, path, O_PATH, 0);
    if (fd >= 0) return fd;
    struct walk w = {.root = root, .at = -1};
    if (fd == -ENOENT && strlen(path) < PATH_MAX) {
        memcpy(w.rest, path, strlen(path) + 1);
        sys_obey_quotas(true); /* a link in a volume may ask for thousands of folders */
        fd = walk(&w, file);
        sys_obey_quotas(false);
    }
    if (fd == 0) return w.at;
    fd_close(&w.at);
    return err_set(err, fd, "%s in the container", path);
}

int mounts__plain_dir(int root, const char *name, struct err *err) {
    for (int tries = 0;; tries++) {
        int fd = sys_openat2(root, name, O_PATH | O_DIRECTORY | O_NOFOLLOW, 0,
                             RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS);
        if (fd >= 0) return fd;
        if (fd == -ENOTDIR || fd == -ELOOP)
            return err_say(err, fd, "the image's /%s must be an ordinary directory", name);
        if (fd != -ENOENT || tries) return err_set(err, fd, "cannot open /%s of the image", name);
        if (mkdirat(root, name, 0755) < 0) return err_set(err, -errno, "cannot make /%s", name);
    }
}

/* --- mounting --- */

int mounts__new_fs(const char *fs, const struct mount_option *options, unsigned attributes,
                   struct err *err) {
    auto_fd int f = sys_fsopen(fs, 0);
    if (f < 0) return err_set(err, f, "cannot make a %s file system", fs);
    for (; options && options->key; options++) {
        unsigned cmd = options->value ? FSCONFIG_SET_STRING : FSCONFIG_SET_FLAG;
        int r = sys_fsconfig(f, cmd, options->key, options->value, 0);
        if (r < 0) return err_set(err, r, "%s with option %s", fs, options->key);
    }
    int r = sys_fsconfig(f, FSCONFIG_CMD_CREATE, NULL, NULL, 0);
    if (r < 0) return err_set(err, r, "cannot make a %s file system", fs);
    r = sys_fsmount(f, 0, attributes);
    return r < 0 ? err_set(err, r, "cannot mount a %s file system", fs) : r;
}

int mounts__move(int mount, int target, struct err *err) {
    int r =
        sys_move_mount(mount, "", target, "", MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH);
    return r < 0 ? err_set(err, r, "cannot attach a mount") : 0;
}

int mounts__put_new(int top, const char *folder, const char *fs, const struct mount_option *options,
                    unsigned attributes, struct err *err) {
    if (mkdirat(top, folder, 0755) < 0)
        return err_set(err, -errno, "cannot create directory %s", folder);
    auto_fd int m = mounts__new_fs(fs, options, attributes, err);
    if (m < 0) return m;
    int r = sys_move_mount(m, "", top, folder, MOVE_MOUNT_F_EMPTY_PATH);
    return r < 0 ? err_set(err, r, "cannot mount a %s on %s", fs, folder) : steal_fd(&m);
}

int mounts__put(int root, const char *folder, const char *fs, const struct mount_option *options,
                unsigned attributes, struct err *err) {
    auto_fd int target = mounts__plain_dir(root, folder, err);
    if (target < 0) return target;
    auto_fd int m = mounts__new_fs(fs, options, attributes, err);
    if (m < 0) return m;
    int r = mounts__move(m, target, err);
    return r < 0 ? r : steal_fd(&m);
}

uint64_t mounts__id(int fd) {
    struct statx sx;
    if (statx(fd, "", AT_EMPTY_PATH, STATX_MNT_ID, &sx) < 0) return 0;
    return sx.stx_mnt_id;
}

/* The cgroup holds back only who is in it. A user of the node with the uid of one of its processes comes in by
 * /proc/PID/root, and could open any device for which the container or its image has made a node. */
int mounts__set_nodev(const struct child *c, int mount, struct err *err) {
    const struct mount_attr a = {.attr_set = MOUNT_ATTR_NODEV};
    int r = c->spec->guard_proc ? sys_mount_setattr(mount, "", AT_EMPTY_PATH, &a) : 0;
    return r < 0 ? err_set(err, r, "cannot forbid devices on a mount") : 0;
}

/* --- the spec's list --- */

bool mounts__is_kernel_fs(const struct child *c, int fd) {
    uint64_t id = mounts__id(fd);
    for (size_t i = 0; i < c->n_kernels; i++)
        if (c->kernels[i] == id) return true;
    return false;
}

/* Monitoring agents mount the host's /sys, or parts of it. The spec must name /sys itself, so that no symlink in an image can
 * redirect a mount there. */
static bool may_cover_sys(const struct child *c, const Orlop__SandboxMount *m, int target) {
    struct statfs fs;
    return !c->spec->guard_proc && m->kind == ORLOP__SANDBOX_MOUNT__KIND__DETACHED &&
           (str_eq(m->target, "/sys") || str_starts(m->target, "/sys/")) &&
           mounts__is_kernel_fs(c, target) && fstatfs(target, &fs) == 0 &&
           fs.f_type != PROC_SUPER_MAGIC && fs.f_type != DEVPTS_SUPER_MAGIC;
}

/* Whatever way the target was written or linked: what counts is where it ended. The host's own /proc
 * below a folder of it is a folder like any other. */
int mounts__check_target(const struct child *c, int target, const char *name, struct err *err) {
    struct stat here, root;
    if (fstat(target, &here) < 0 || fstat(c->root, &root) < 0)
        return err_set(err, -errno, "cannot stat %s", name);
    if (mounts__is_kernel_fs(c, target))
        return err_say(err, -EPERM, "cannot mount on %s: it is a kernel file system", name);
    if (here.st_dev == root.st_dev && here.st_ino == root.st_ino)
        return err_say(err, -EPERM, "cannot mount on the container's root");
    return 0;
}

static int make_tmpfs(const Orlop__SandboxMount *m, uint32_t first_id, struct err *err) {
    char size[24], mode[12], uid[12], gid[12];
    snprintf(size, sizeof size, "%llu", (unsigned long long) m->size_bytes);
    snprintf(mode, sizeof mode, "%o", m->mode ? m->mode & 07777 : 01777);
    snprintf(uid, sizeof uid, "%u", userns_to_host(first_id, m->uid));
    snprintf(gid, sizeof gid, "%u", userns_to_host(first_id, m->gid));
    struct mount_option o[5] = {{"mode", mode}, {"uid", uid}, {"gid", gid}};
    if (m->size_bytes) o[3] = (struct mount_option){"size", size};
    unsigned attr = MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV;
    attr |= (m->read_only ? MOUNT_ATTR_RDONLY : 0) | (m->noexec ? MOUNT_ATTR_NOEXEC : 0);
    return mounts__new_fs("tmpfs", o, attr, err);
}

/* move_mount(2) would only say EINVAL. */
static int check_kind(const Orlop__SandboxMount *m, int source, int target, struct err *err) {
    struct stat from, to;
    if (fstat(source, &from) < 0 || fstat(target, &to) < 0)
        return err_set(err, -errno, "cannot stat %s", m->target);
    if (S_ISDIR(from.st_mode) == S_ISDIR(to.st_mode)) return 0;
    return err_say(err, -ENOTDIR, "%s is %s in the container, but the mount source is %s",
                   m->target, S_ISDIR(to.st_mode) ? "a directory" : "a file",
                   S_ISDIR(from.st_mode) ? "a directory" : "a file");
}

static int apply_one(struct child *c, const Orlop__SandboxMount *m, struct err *err) {
    if (m->target[0] != '/') return err_say(err, -EINVAL, "target %s is not absolute", m->target);
    auto_fd int target = mounts__open_or_make(c->root, m->target, m->file, err);
    if (target < 0) return target;
    int r = may_cover_sys(c, m, target) ? 0 : mounts__check_target(c, target, m->target, err);
    if (r < 0) return r;
    auto_fd int tmpfs = -1;
    int source = m->kind == ORLOP__SANDBOX_MOUNT__KIND__DETACHED
                     ? c->fds[m->fd]
                     : (tmpfs = make_tmpfs(m, c->process.first_id, err));
    if (source < 0) return err_wrap(err, source, "mount %s", m->target);
    r = check_kind(m, source, target, err);
    if (r < 0) return r;
    r = mounts__set_nodev(c, source, err);
    if (r == 0 && m->map_ids && c->process.first_id)
        r = userns_idmap_mount(source, c->process.userns, err);
    if (r == 0) r = mounts__move(source, target, err);
    return r < 0 ? err_wrap(err, r, "mount %s", m->target) : 0;
}

/* Docker adds these to every container: programs detect it by /.dockerenv, and read /etc/mtab. What the image or a
 * volume has there is left alone, and no failure is worth failing the start. */
static void add_docker_files(int root) {
    auto_fd int etc = sys_openat2(root, "etc", O_PATH | O_DIRECTORY, 0,
                                  RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV);
    if (etc == -ENOENT) return; /* not a workload: those have /etc/hosts by now */
    (void) make(root, ".dockerenv", true);
    if (etc >= 0) (void) !symlinkat("/proc/mounts", etc, "mtab");
}

int mounts__apply(struct child *c, struct err *err) {
    for (size_t i = 0; i < c->spec->n_mounts; i++) {
        int r = apply_one(c, c->spec->mounts[i], err);
        if (r < 0) return r;
    }
    add_docker_files(c->root);
    return 0;
}

/* Made while the root can still be written. What is there already is chdir's business. */
int mounts__workdir(struct child *c, struct err *err) {
    const char *cwd = c->process.cwd;
    if (str_empty(cwd)) return 0;
    if (cwd[0] != '/') return err_say(err, -EINVAL, "working directory %s is not absolute", cwd);
    auto_fd int fd = sys_open_in_root(c->root, cwd, O_PATH, 0);
    if (fd != -ENOENT) return 0;
    fd = mounts__open_or_make(c->root, cwd, false, err);
    return fd < 0 ? fd : 0;
}
