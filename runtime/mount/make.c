// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "host_disk.h"
#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "proto/platform/mountinfo.h"
#include "runtime/container/prepare.h"
#include "runtime/fs/copy_tree.h"
#include "runtime/mount/disk.h"
#include "runtime/mount/mount.h"

struct propagation_query {
    uint64_t mount_id;
    bool propagates;
};

static void record_mount_propagation(const struct mountinfo *m, void *ctx) {
    struct propagation_query *q = ctx;
    if (m->id == q->mount_id) q->propagates = m->shared || m->slave;
}

static bool is_shared_or_slave(const char *path) {
    struct statx sx;
    if (statx(AT_FDCWD, path, 0, STATX_MNT_ID, &sx) < 0) return false;
    struct propagation_query q = {.mount_id = sx.stx_mnt_id};
    return mountinfo_each("/proc/self/mountinfo", record_mount_propagation, &q) == 0 &&
           q.propagates;
}

static int propagation_of(const struct mount_how *how, unsigned long *ret, struct err *err) {
    const char *s = how->propagation;
    *ret = 0;
    if (str_empty(s) || str_eq(s, "rprivate") || str_eq(s, "private")) return 0;
    *ret = str_eq(s, "rslave") || str_eq(s, "slave") ? MS_SLAVE : MS_SHARED;
    return is_shared_or_slave(how->source)
               ? 0
               : err_say(err, -EINVAL,
                         "bind mount of %s: propagation '%s' has no effect: "
                         "the source mount is private",
                         how->source, s);
}

static int ensure_bind_source(const struct mount_how *how, struct err *err) {
    struct stat st;
    if (stat(how->source, &st) == 0) return 0;
    int e = -errno;
    if (e != -ENOENT || !how->creates)
        return err_set(err, e, "cannot create a bind mount of %s on this node", how->source);
    int r = fd_mkdirs(AT_FDCWD, how->source, 0755);
    return r < 0 ? err_set(err, r, "cannot make %s for a bind mount", how->source) : 0;
}

/* /proc/mounts, /proc/net and /etc/mtab resolve through /proc/self, which disappears when this process exits. The host's
 * view is that of PID 1. Returns SOURCE or BUFFER. */
static const char *replace_proc_self_with_pid1(const char *source, char buffer[static PATH_MAX]) {
    char real[PATH_MAX], self[PATH_MAX];
    if (!realpath(source, real) || !realpath("/proc/self", self) || !str_starts(real, self) ||
        real[strlen(self)] != '/')
        return source;
    snprintf(buffer, PATH_MAX, "/proc/1%s", real + strlen(self));
    return buffer;
}

int mount_create_detached(const struct mount_how *how, int root, bool *ret_file, struct err *err) {
    *ret_file = false;
    if (*how->type)
        return prepare_filesystem(how->type, how->source, how->options, how->read_only, err);
    int r = str_empty(how->disk_records) ? 0 : host_disk_check(how->source, how->disk_records, err);
    if (r == 0 && how->needs_files) r = host_disk_check_has_files(how->source, err);
    if (r < 0) return r;

    char path[PATH_MAX];
    struct prepare_bind bind = {.source = replace_proc_self_with_pid1(how->source, path),
                                .subpath = how->subpath,
                                .recursive = how->recursive,
                                .writable_below = how->writable_below,
                                .read_only = how->read_only};
    r = how->volume
            ? copy_image_dir_if_volume_empty(how->fills ? root : -1, how->target, how->source, err)
            : ensure_bind_source(how, err);
    if (r == 0 && !str_empty(how->disk_dir)) return mount_copy_to_erofs_disk(how, err);
    if (r == 0) r = propagation_of(how, &bind.propagation, err);
    return r < 0 ? r : prepare_bind_as(&bind, ret_file, err);
}
