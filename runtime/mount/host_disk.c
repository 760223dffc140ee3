// SPDX-License-Identifier: Apache-2.0
#include "host_disk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/subpath.h"

static bool is_mount_point(const char *path) {
    struct statx sx;
    return statx(AT_FDCWD, path, 0, 0, &sx) == 0 && (sx.stx_attributes & STATX_ATTR_MOUNT_ROOT);
}

/* Returns false at the root directory, which becomes "". */
static bool remove_last_component(char *path) {
    char *slash = strrchr(path, '/');
    if (slash) *slash = '\0';
    return slash && *path;
}

/* The mount point of the file system on which PATH is, or would be created. "" is the root file system. */
static void find_mount_point(const char *path, char ret[static PATH_MAX]) {
    char existing[PATH_MAX];
    snprintf(existing, sizeof existing, "%s", path);
    while (!realpath(existing, ret)) {
        *ret = '\0';
        if (!remove_last_component(existing)) return;
    }
    while (!is_mount_point(ret) && remove_last_component(ret)) continue;
    if (str_eq(ret, "/")) *ret = '\0';
}

/* A full disk must not keep a container from starting, and the next start retries. */
static void record_mount_point(const char *records, const char *record, const char *mount_point) {
    (void) unlink(record);
    if (!*mount_point || fd_mkdirs(AT_FDCWD, records, 0700) < 0) return;

    auto_fd int dir = open(records, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir >= 0 && symlink(mount_point, record) == 0) (void) fsync(dir);
}

int host_disk_check(const char *path, const char *records, struct err *err) {
    auto_free char *record =
        mem_printf("%s/%016llx", records, (unsigned long long) str_hash(path, strlen(path)));
    if (!record) return err_set(err, -ENOMEM, "cannot check the disk of %s", path);

    char was[PATH_MAX] = "", now[PATH_MAX];
    (void) !readlink(record, was, sizeof was - 1);
    find_mount_point(path, now);
    if (str_eq(was, now)) return 0;

    /* A path that leads to another mounted file system was moved there on purpose. */
    const bool is_on_outer_file_system = *was && (!*now || subpath_of(was, now));
    if (is_on_outer_file_system && !is_mount_point(was))
        return err_say(err, -ENODATA,
                       "no disk is mounted at %.80s: mount it, or start without it after `rm %s`",
                       was, record);

    record_mount_point(records, record, now);
    return 0;
}

int host_disk_check_has_files(const char *path, struct err *err) {
    auto_dir DIR *d = opendir(path);
    if (d ? fd_next_entry(d) != NULL : errno != ENOENT) return 0;

    return err_say(err, -ENODATA,
                   "host path %.100s has lost its files: mount its disk, restore it, or run the "
                   "`orlop data rm` command that `orlop status` shows",
                   path);
}
