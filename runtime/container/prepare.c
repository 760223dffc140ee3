// SPDX-License-Identifier: Apache-2.0
#include "prepare.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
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
#include "runtime/linux/userns.h"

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
    int mapped_task, mapped_layers; /* -1 without a user namespace */
    char target[PATH_MAX];          /* where the overlay is attached */
    bool attached;                  /* something is mounted on the scratch directory */
};

static void overlay_close(struct overlay *o) {
    for (size_t i = 0; i < o->n; i++) fd_close(&o->fds[i]);
    mem_free(o->fds);
    fd_close(&o->upper);
    fd_close(&o->work);
    fd_close(&o->place);
    fd_close(&o->mapped_task);
    fd_close(&o->mapped_layers);
}

static const char *last_part(const char *path) {
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

/* PARENT is an id-mapped mount of the directory that contains PATH, or -1. */
static int open_dir(int parent, const char *path, int *ret, struct err *err) {
    const int flags = O_PATH | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW;
    *ret = parent < 0 ? open(path, flags) : openat(parent, last_part(path), flags);
    return *ret < 0 ? err_set(err, -errno, "cannot open %s", path) : 0;
}

static int overlay_open(struct overlay *o, const struct prepare_layers *how, struct err *err) {
    o->fds = mem_array(how->n_layers, sizeof *o->fds);
    if (!o->fds) return err_set(err, -ENOMEM, "layers");
    int r = 0;
    for (; r == 0 && o->n < how->n_layers; o->n++)
        r = open_dir(o->mapped_layers, how->layers[o->n], &o->fds[o->n], err);
    if (r == 0 && how->upper) r = open_dir(o->mapped_task, how->upper, &o->upper, err);
    if (r == 0 && how->upper) r = open_dir(o->mapped_task, how->work, &o->work, err);
    return r;
}

/* Attaches an id-mapped mount of PATH's parent directory at TARGET, and returns it. */
static int attach_mapped(const char *path, bool read_only, int userns, const char *target,
                         struct err *err) {
    char parent[PATH_MAX];
    bool file;
    snprintf(parent, sizeof parent, "%.*s", (int) (last_part(path) - path), path);
    auto_fd int m = prepare_bind(parent, false, read_only, &file, err);
    if (m < 0) return m;
    int r = userns_idmap_mount(m, userns, err);
    if (r < 0) return err_wrap(err, r, "%s", parent);
    r = sys_move_mount(m, "", AT_FDCWD, target, MOVE_MOUNT_F_EMPTY_PATH);
    return r < 0 ? err_set(err, r, "cannot mount on %s", target) : steal_fd(&m);
}

/* Before Linux 6.15, layers must be attached. All mounts nest below SCRATCH, so that one unmount, which waits for RCU,
 * removes them. The image store is read-only there: the task's directory will be deleted recursively. */
static int overlay_map(struct overlay *o, const struct prepare_layers *how, struct err *err) {
    o->mapped_task = attach_mapped(how->scratch, false, how->userns, how->scratch, err);
    if (o->mapped_task < 0) return o->mapped_task;
    o->attached = true;
    snprintf(o->target, sizeof o->target, "%s/%s", how->scratch, last_part(how->scratch));
    o->mapped_layers = attach_mapped(how->layers[0], true, how->userns, o->target, err);
    return o->mapped_layers < 0 ? o->mapped_layers : 0;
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
    static thread_local bool own;
    if (!own && unshare(CLONE_FS) < 0)
        return err_set(err, -errno, "cannot unshare the working directory");
    own = true;
    return 0;
}

static int overlay_mount(const struct overlay *o, const char *options, struct err *err) {
    char place[16];
    snprintf(place, sizeof place, "%d", o->mapped_layers >= 0 ? o->mapped_layers : o->place);
    int r = own_cwd(err);
    if (r < 0) return r;
    auto_fd int before = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (before < 0 || chdir("/proc/self/fd") < 0) return err_set(err, -errno, "/proc/self/fd");
    r = sys_mount("orlop", place, "overlay", 0, options);
    if (fchdir(before) < 0) return err_set(err, -errno, "cannot go back to the working directory");
    return r < 0 ? err_set(err, r, "cannot mount %zu layers (dmesg may say more)", o->n) : 0;
}

static int overlay_attach(struct overlay *o, const struct prepare_layers *how, struct err *err) {
    struct buf options;
    buf_init(&options, OPTIONS_MAX);
    snprintf(o->target, sizeof o->target, "%s", how->scratch);
    int r = open_dir(-1, how->scratch, &o->place, err);
    if (r == 0 && how->first_id) r = overlay_map(o, how, err);
    if (r == 0) r = overlay_open(o, how, err);
    if (r == 0) r = overlay_options(o, &options, err);
    /* overlayfs keeps these credentials for its own files in the upper directory. */
    if (how->first_id) userns_create_files_as(how->first_id);
    if (r == 0) r = overlay_mount(o, buf_str(&options), err);
    if (how->first_id) userns_create_files_as(0);
    buf_fini(&options);
    o->attached |= r == 0;
    return r;
}

/* The result is cloned while it is attached: before 6.15 the kernel cannot clone a detached mount. */
int prepare_layers(const struct prepare_layers *how, bool *ret_file, struct err *err) {
    struct overlay o = {
        .upper = -1, .work = -1, .place = -1, .mapped_task = -1, .mapped_layers = -1};
    const struct prepare_bind part = {.source = o.target, .subpath = how->subpath};
    if (how->n_layers == 0 || how->n_layers > LAYERS_MAX)
        return err_say(err, -EINVAL, "an image has 1 to %d layers, not %zu", LAYERS_MAX,
                       how->n_layers);
    int r = overlay_attach(&o, how, err);
    auto_fd int m = r < 0 ? r : prepare_bind_as(&part, ret_file, err);
    r = o.attached ? sys_umount2(how->scratch, UMOUNT_DETACH) : 0;
    overlay_close(&o);
    if (m < 0) return m;
    return r < 0 ? err_set(err, r, "cannot unmount %s", how->scratch) : steal_fd(&m);
}

int prepare_overlay(const char *const *layers, size_t n_layers, const char *upper, const char *work,
                    const char *scratch, struct err *err) {
    const struct prepare_layers how = {
        .layers = layers, .n_layers = n_layers, .upper = upper, .work = work, .scratch = scratch};
    bool file;
    return prepare_layers(&how, &file, err);
}

int prepare_image(const char *const *layers, size_t n_layers, const char *scratch,
                  const char *subpath, bool *ret_file, struct err *err) {
    const struct prepare_layers how = {
        .layers = layers, .n_layers = n_layers, .scratch = scratch, .subpath = subpath};
    return prepare_layers(&how, ret_file, err);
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
