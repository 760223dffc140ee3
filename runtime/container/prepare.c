// SPDX-License-Identifier: Apache-2.0
#include "prepare.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"

enum {
    UMOUNT_DETACH = 2,
    LAYERS_MAX = 500,   /* the kernel's own limit */
    OPTIONS_MAX = 4095, /* the kernel cuts what is longer, without an error */
};

/* --- overlay --- */

/* Names are bare descriptor numbers below /proc/self/fd: short enough for 500 layers, and no
 * character of a path needs escaping. Each directory is opened once, here. */
struct overlay {
    int *fds; /* layers */
    size_t n;
    int upper, work, place;
};

static void overlay_close(struct overlay *o) {
    for (size_t i = 0; i < o->n; i++) fd_close(&o->fds[i]);
    mem_free(o->fds);
    fd_close(&o->upper);
    fd_close(&o->work);
    fd_close(&o->place);
}

static int open_dir(const char *path, int *ret, struct err *err) {
    *ret = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
    return *ret < 0 ? err_set(err, -errno, "cannot open %s", path) : 0;
}

static int overlay_open(struct overlay *o, const char *const *layers, size_t n, struct err *err) {
    o->fds = mem_array(n, sizeof *o->fds);
    if (!o->fds) return err_set(err, -ENOMEM, "layers");
    for (; o->n < n; o->n++) {
        int r = open_dir(layers[o->n], &o->fds[o->n], err);
        if (r < 0) return r;
    }
    return 0;
}

/* lowerdir comes first: if the kernel did cut the text, it would miss workdir and refuse. Without
 * an upper directory it wants two layers: the place is an empty one. */
static int overlay_options(const struct overlay *o, struct buf *b, struct err *err) {
    buf_puts(b, "lowerdir=");
    for (size_t i = 0; i < o->n; i++) buf_printf(b, "%s%d", i ? ":" : "", o->fds[i]);
    if (o->upper >= 0)
        buf_printf(b, ",upperdir=%d,workdir=%d", o->upper, o->work);
    else if (o->n == 1)
        buf_printf(b, ":%d", o->place);
    int r = buf_error(b);
    return r < 0 ? err_set(err, r, "%zu layers do not fit one mount", o->n) : 0;
}

/* The working directory belongs to the whole process unless a thread has its own: a pool thread
 * gets one for good, which nobody else notices. */
static int own_cwd(struct err *err) {
    static _Thread_local bool own;
    if (!own && unshare(CLONE_FS) < 0)
        return err_set(err, -errno, "cannot unshare the working directory");
    own = true;
    return 0;
}

static int overlay_mount(const struct overlay *o, const char *options, struct err *err) {
    char place[16];
    snprintf(place, sizeof place, "%d", o->place);
    int r = own_cwd(err);
    if (r < 0) return r;
    auto_fd int before = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (before < 0 || chdir("/proc/self/fd") < 0) return err_set(err, -errno, "/proc/self/fd");
    r = sys_mount("orlop", place, "overlay", 0, options);
    if (fchdir(before) < 0) return err_set(err, -errno, "cannot go back to the working directory");
    return r < 0 ? err_set(err, r, "cannot mount %zu layers (dmesg may say more)", o->n) : 0;
}

/* A part of it is cloned while it is attached: before 6.15 the kernel clones nothing of a detached
 * mount. */
static int overlay_detach(const char *scratch, const char *subpath, bool *ret_file,
                          struct err *err) {
    const struct prepare_bind part = {.source = scratch, .subpath = subpath};
    auto_fd int m = prepare_bind_as(&part, ret_file, err);
    int r = sys_umount2(scratch, UMOUNT_DETACH);
    if (m < 0) return m;
    return r < 0 ? err_set(err, r, "cannot unmount %s", scratch) : steal_fd(&m);
}

/* O has its upper and work directories, if any. Closes O. */
static int overlay_make(struct overlay *o, const char *const *layers, size_t n, const char *scratch,
                        const char *subpath, bool *ret_file, struct err *err) {
    struct buf options;
    buf_init(&options, OPTIONS_MAX);
    int r = n == 0 || n > LAYERS_MAX
                ? err_say(err, -EINVAL, "an image has 1 to %d layers, not %zu", LAYERS_MAX, n)
                : overlay_open(o, layers, n, err);
    if (r == 0) r = open_dir(scratch, &o->place, err);
    if (r == 0) r = overlay_options(o, &options, err);
    if (r == 0) r = overlay_mount(o, buf_str(&options), err);
    if (r == 0) r = overlay_detach(scratch, subpath, ret_file, err);
    buf_fini(&options);
    overlay_close(o);
    return r;
}

int prepare_overlay(const char *const *layers, size_t n_layers, const char *upper, const char *work,
                    const char *scratch, struct err *err) {
    struct overlay o = {.upper = -1, .work = -1, .place = -1};
    bool file;
    int r = open_dir(upper, &o.upper, err);
    if (r == 0) r = open_dir(work, &o.work, err);
    if (r == 0) return overlay_make(&o, layers, n_layers, scratch, NULL, &file, err);
    overlay_close(&o);
    return r;
}

int prepare_image(const char *const *layers, size_t n_layers, const char *scratch,
                  const char *subpath, bool *ret_file, struct err *err) {
    struct overlay o = {.upper = -1, .work = -1, .place = -1};
    return overlay_make(&o, layers, n_layers, scratch, subpath, ret_file, err);
}

/* --- bind --- */

static int open_source(const struct prepare_bind *how, struct err *err) {
    /* No magic link: /proc/self/fd/3 would be a descriptor of ours. */
    auto_fd int at = sys_openat2(AT_FDCWD, how->source, O_PATH, 0, RESOLVE_NO_MAGICLINKS);
    if (at < 0) return err_set(err, at, "cannot access bind source %s", how->source);
    if (!how->subpath || !*how->subpath) return steal_fd(&at);
    int below = sys_openat2(at, how->subpath, O_PATH, 0, RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS);
    return below < 0 ? err_set(err, below, "subpath %s", how->subpath) : below;
}

int prepare_bind_as(const struct prepare_bind *how, bool *ret_file, struct err *err) {
    unsigned deep = how->recursive ? AT_RECURSIVE : 0;
    auto_fd int at = open_source(how, err);
    struct stat st;
    if (at < 0) return at;
    if (fstat(at, &st) < 0)
        return err_set(err, -errno, "cannot access bind source %s", how->source);
    auto_fd int m = sys_open_tree(at, "", OPEN_TREE_CLONE | AT_EMPTY_PATH | deep);
    if (m < 0) return err_set(err, m, "cannot clone the mount of %s", how->source);
    struct mount_attr spread = {.propagation = how->propagation ? how->propagation : MS_PRIVATE};
    struct mount_attr lock = {.attr_set = MOUNT_ATTR_RDONLY};
    spread.attr_set = how->attributes;
    int r = sys_mount_setattr(m, "", AT_EMPTY_PATH | deep, &spread);
    if (r == 0 && how->read_only)
        r = sys_mount_setattr(m, "", AT_EMPTY_PATH | (how->writable_below ? 0 : deep), &lock);
    if (r < 0) return err_set(err, r, "cannot set the attributes of the mount of %s", how->source);
    *ret_file = !S_ISDIR(st.st_mode);
    return steal_fd(&m);
}

int prepare_bind(const char *source, bool recursive, bool read_only, bool *ret_file,
                 struct err *err) {
    const struct prepare_bind how = {
        .source = source, .recursive = recursive, .read_only = read_only};
    return prepare_bind_as(&how, ret_file, err);
}

/* --- a file system of its own --- */

/* One word of "rw,size=5m,noexec": for the mount, or for the file system. */
static int set_option(int fs, char *word, unsigned *attributes) {
    static const struct {
        const char *word;
        unsigned attribute;
    } of_mount[] = {{"ro", MOUNT_ATTR_RDONLY},
                    {"rw", 0},
                    {"defaults", 0},
                    {"noexec", MOUNT_ATTR_NOEXEC},
                    {"exec", 0},
                    {"nosuid", 0},
                    {"noatime", MOUNT_ATTR_NOATIME},
                    {"nodev", 0},
                    {"relatime", 0},
                    {"nodiratime", MOUNT_ATTR_NODIRATIME}};
    if (!*word) return 0;
    for (size_t i = 0; i < array_len(of_mount); i++) {
        if (strcmp(word, of_mount[i].word) != 0) continue;
        *attributes |= of_mount[i].attribute;
        return 0;
    }
    char *value = strchr(word, '=');
    if (!value) return sys_fsconfig(fs, FSCONFIG_SET_FLAG, word, NULL, 0);
    *value = 0;
    return sys_fsconfig(fs, FSCONFIG_SET_STRING, word, value + 1, 0);
}

int prepare_filesystem(const char *type, const char *source, const char *options, bool read_only,
                       struct err *err) {
    unsigned attributes =
        MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV | (read_only ? MOUNT_ATTR_RDONLY : 0);
    auto_fd int fs = sys_fsopen(type, 0);
    if (fs == -ENODEV) return err_say(err, fs, "this node's kernel has no file system %s", type);
    if (fs < 0) return err_set(err, fs, "file system %s", type);
    int r = *source ? sys_fsconfig(fs, FSCONFIG_SET_STRING, "source", source, 0) : 0;
    if (r < 0) return err_set(err, r, "%s of %s", type, source);
    auto_free char *words = mem_strdup(options);
    if (!words) return err_set(err, -ENOMEM, "options of %s", source);
    for (char *word = words, *next; word; word = next) {
        next = strchr(word, ',');
        if (next) *next++ = 0;
        r = set_option(fs, word, &attributes);
        if (r < 0) return err_set(err, r, "%s with option %s", type, word);
    }
    r = sys_fsconfig(fs, FSCONFIG_CMD_CREATE, NULL, NULL, 0);
    if (r < 0) return err_set(err, r, "cannot mount %s of %s", type, source);
    r = sys_fsmount(fs, 0, attributes);
    return r < 0 ? err_set(err, r, "cannot mount %s of %s", type, source) : r;
}
