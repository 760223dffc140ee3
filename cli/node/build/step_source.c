// SPDX-License-Identifier: Apache-2.0
#include "step_source.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "build_limits.h"
#include "cli/core/cli.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

static int chown_tree(int parent, const char *name) {
    char link[32];
    struct stat st;
    auto_fd int fd = openat(parent, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) < 0) return errno == ENOENT ? 0 : -errno;
    if (st.st_uid || st.st_gid) {
        /* EROFS: a single file that is mounted into the context has no overlay. */
        if (fchownat(fd, "", 0, 0, AT_EMPTY_PATH) < 0) return errno == EROFS ? 0 : -errno;
        snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
        if (st.st_mode & (S_ISUID | S_ISGID) && chmod(link, st.st_mode & 07777) < 0) return -errno;
    }
    if (!S_ISDIR(st.st_mode)) return 0;
    auto_dir DIR *dir = fd_entries(fd);
    int r = dir ? 0 : -errno;
    for (const struct dirent *e; r == 0 && (e = fd_next_entry(dir)) != NULL;)
        r = chown_tree(fd, e->d_name);
    return r;
}

int step_source_chown(const char *path, struct err *err) {
    int r = chown_tree(AT_FDCWD, path);
    return r < 0 ? err_set(err, r, "cannot make root the owner of the mounted context") : 0;
}

static int mkdir_with_owner_and_mode(const char *path, const struct stat *st) {
    if (mkdir(path, 0700) < 0) return errno == EEXIST ? 0 : -errno;
    return chown(path, st->st_uid, st->st_gid) < 0 || chmod(path, st->st_mode & 07777) < 0 ? -errno
                                                                                           : 0;
}

int step_source_overlay(json_t *mount, const char *bundle, const char *cache, bool read_only,
                        struct err *err) {
    const char *source = json_string_value(json_object_get(mount, "source"));
    auto_free char *temporary = need(mem_printf("%s/overlay-XXXXXX", bundle));
    struct stat st;
    if (!source || strpbrk(source, ",:\\") || stat(source, &st) < 0 || !S_ISDIR(st.st_mode))
        return err_say(err, -ENOTDIR, "a writable mount of a stage or image must be a directory");
    const char *dir = *cache ? cache : mkdtemp(temporary);
    if (!dir) return err_set(err, -errno, "cannot create %s", temporary);
    auto_free char *upper = need(mem_printf("%s/upper", dir)),
                   *work = need(mem_printf("%s/work", dir));
    int r = mkdir_with_owner_and_mode(upper, &st);
    if (r == 0) r = mkdir_with_owner_and_mode(work, &st);
    if (r < 0) return err_set(err, r, "cannot prepare a writable mount");
    /* With an index, the kernel would tie the upper directory to this mount of the source. */
    json_auto_t *overlay =
        need(json_pack("{s:s, s:s, s:[s+, s+, s+, s, s]}", "type", "overlay", "source", "overlay",
                       "options", "lowerdir=", source, "upperdir=", upper, "workdir=", work,
                       "index=off", read_only ? "ro" : "rw"));
    if (build_is_unprivileged())
        ensure(json_array_append_new(json_object_get(overlay, "options"),
                                     json_string("userxattr")) == 0);
    ensure(json_object_update(mount, overlay) == 0);
    return 0;
}
