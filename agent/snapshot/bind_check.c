// SPDX-License-Identifier: Apache-2.0
#include "agent/snapshot/bind_check.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/siphash.h"
#include "proto/base/str.h"
#include "proto/base/subpath.h"
#include "proto/model/microvm.h"
#include "proto/platform/mountinfo.h"
#include "proto/platform/sys.h"

struct bind_writer {
    const struct bind_writer *next;
    const Orlop__Mount *mount;
    const char *service;
    int32_t pid;
};

const struct bind_writer *bind_list_writable_mounts(struct arena *a, const struct core *core,
                                                    const char *app) {
    const struct bind_writer *list = NULL;
    map_each (const struct task, t, &core->rec.tasks) {
        if (!t->st || t->state != TASK_RUNNING || !str_eq(t->st->spec->app, app)) continue;
        const Orlop__Service *def = t->st->spec->spec;
        for (size_t k = 0; !microvm_wanted(def) && k < def->n_mounts; k++) {
            const Orlop__Mount *m = def->mounts[k];
            if (m->kind != ORLOP__MOUNT__KIND__BIND || m->read_only) continue;
            struct bind_writer *w = core_require_alloc(arena_alloc(a, sizeof *w));
            *w = (struct bind_writer){list, core_require_alloc(arena_copy(a, &m->base)),
                                      core_require_alloc(arena_strdup(a, t->st->spec->service)),
                                      t->run.pid};
            list = w;
        }
    }
    return list;
}

/* False if the container has exited, or has changed its root directory. */
static bool stat_mount_in_container(const struct bind_writer *w, struct statx *ret) {
    char path[32];
    snprintf(path, sizeof path, "/proc/%d/root", w->pid);
    auto_fd int root = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    auto_fd int fd = sys_openat2(root, w->mount->target, O_PATH | O_CLOEXEC, 0,
                                 RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS);
    return fd >= 0 && statx(fd, "", AT_EMPTY_PATH, STATX_BASIC_STATS, ret) == 0 &&
           ret->stx_attributes & STATX_ATTR_MOUNT_ROOT;
}

/* Ignores a deleted directory, which has no data, and a single file, which editors replace on every save. */
static bool has_bind_source_moved(const struct bind_writer *w) {
    struct statx mounted, host;
    if (!stat_mount_in_container(w, &mounted) || !mounted.stx_nlink) return false;
    if (statx(AT_FDCWD, w->mount->source, 0, STATX_INO, &host) < 0) return errno == ENOENT;
    return S_ISDIR(mounted.stx_mode) &&
           (host.stx_ino != mounted.stx_ino || host.stx_dev_major != mounted.stx_dev_major ||
            host.stx_dev_minor != mounted.stx_dev_minor);
}

int bind_check_not_moved(const struct bind_writer *writers, const char *path, struct err *err) {
    for (const struct bind_writer *w = writers; w; w = w->next)
        if (str_eq(w->mount->source, path) && has_bind_source_moved(w))
            return err_say(
                err, -EINVAL,
                "host path %.100s was moved or replaced while %.32s uses it: move it back, or "
                "recreate the container with the new path",
                path, w->service);
    return 0;
}

/* In the state directory: one file for each mount point from which a backup has read. It identifies no device, because
 * device numbers change at a reboot. */
#define BIND_MOUNT_RECORDS "mounts"

static const char *mount_record_path(const struct paths *p, const char *point,
                                     char buf[static PATHS_FULL_MAX]) {
    static const uint8_t key[SIPHASH_KEY_LEN] = {0};
    char name[32];
    snprintf(name, sizeof name, BIND_MOUNT_RECORDS "/%016" PRIx64,
             siphash(key, point, strlen(point)));
    return paths_state(p, name, buf);
}

static int record_mount_point(const struct paths *p, const char *point, struct err *err) {
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* writers share a temporary file */
    char path[PATHS_FULL_MAX];
    pthread_mutex_lock(&lock);
    int r = fd_mkdirs(AT_FDCWD, paths_state(p, BIND_MOUNT_RECORDS, path), 0700);
    if (r == 0)
        r = fd_replace_file(AT_FDCWD, mount_record_path(p, point, path), point, strlen(point),
                            0600);
    pthread_mutex_unlock(&lock);
    return r < 0 ? err_set(err, r, "cannot create %s", path) : 0;
}

int bind_check_still_mounted(const struct paths *p, const char *path, struct err *err) {
    char point[PATH_MAX], record[PATHS_FULL_MAX];
    snprintf(point, sizeof point, "%s", path);
    for (char *slash; (slash = strrchr(point, '/')); *slash = 0) {
        struct statx st = {0};
        if (statx(AT_FDCWD, point, 0, STATX_TYPE, &st) < 0 && errno != ENOENT)
            return err_set(err, -errno, "cannot read the attributes of %s", point);
        const bool recorded = access(mount_record_path(p, point, record), F_OK) == 0;
        if (st.stx_attributes & STATX_ATTR_MOUNT_ROOT)
            return recorded ? 0 : record_mount_point(p, point, err);
        if (recorded)
            return err_say(err, -ENODATA,
                           "%.60s is no longer mounted: mount it and restart the app, or accept "
                           "this with `rm %s`",
                           point, record);
    }
    return 0;
}

struct mounts_below {
    const Orlop__CaptureRequest *request;
    const char *path, *dir; /* as in the request, and canonical */
    char names[80];
    size_t unnamed;
    bool has_data;
};

/* An unknown type counts as a disk, so that a backup is never complete by mistake. */
static bool is_disk_file_system(const char *type) {
    static const char *const others[] = {"9p",          "autofs",     "ceph",     "cgroup2",
                                         "cifs",        "devpts",     "devtmpfs", "fuse.glusterfs",
                                         "fuse.rclone", "fuse.sshfs", "mqueue",   "nfs",
                                         "nfs4",        "nsfs",       "overlay",  "proc",
                                         "ramfs",       "smb3",       "sysfs",    "tmpfs"};
    for (size_t i = 0; i < array_len(others); i++)
        if (str_eq(type, others[i])) return false;
    return true;
}

/* NAME is relative to B's path. An exclusion of that whole path is another service's, or it would not be captured. */
static bool is_excluded_mount(const struct mounts_below *b, const char *name) {
    for (size_t i = 0; i < b->request->n_excluded_paths; i++) {
        const char *excluded = subpath_of(b->request->excluded_paths[i], b->path);
        if (excluded && subpath_of(name, excluded)) return true;
    }
    return false;
}

static void add_nested_mount(const struct mountinfo *m, void *ctx) {
    struct mounts_below *b = ctx;
    const char *name = subpath_of(m->point, b->dir);
    size_t len = strlen(b->names);
    if (str_empty(name)) return;
    if (len && len + strlen(name) + 2 >= sizeof b->names)
        b->unnamed++;
    else
        snprintf(b->names + len, sizeof b->names - len, "%s%s", len ? ", " : "", name);

    if (!is_disk_file_system(m->type) || is_excluded_mount(b, name)) return;
    const bool is_read_only = access(m->point, W_OK) < 0 && errno == EROFS;
    b->has_data |= !is_read_only;
}

int bind_describe_nested_mounts(const Orlop__CaptureRequest *q, const char *path, const char *dir,
                                Orlop__CapturedTree *ret, struct err *err) {
    struct mounts_below b = {.request = q, .path = path, .dir = dir};
    char more[32] = "";
    int r = mountinfo_each("/proc/self/mountinfo", add_nested_mount, &b);
    if (r < 0) return err_set(err, r, "cannot list the mount points");
    if (b.unnamed) snprintf(more, sizeof more, " and %zu more", b.unnamed);
    str_make_printable(b.names, "");
    if (*b.names)
        snprintf(str_writable(ret->omission), BIND_OMISSION_MAX, "the file system mounted at %s%s",
                 b.names, more);
    ret->lacks_data = b.has_data;
    return 0;
}
