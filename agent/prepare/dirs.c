// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/dirs.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/platform/sys.h"

const char *prepare_task_dir(const struct paths *p, const char *id,
                             char buf[static PREPARE_PATH_MAX]) {
    snprintf(buf, PREPARE_PATH_MAX, "%s/tasks/%s", p->state, id);
    return buf;
}

const char *prepare_etc_file_path(const struct paths *p, const char *task, const char *target,
                                  char buf[static PREPARE_PATH_MAX + 16]) {
    char dir[PREPARE_PATH_MAX];
    snprintf(buf, PREPARE_PATH_MAX + 16, "%s%s", prepare_task_dir(p, task, dir),
             target + strlen("/etc"));
    return buf;
}

const char *prepare_private_dir(const struct paths *p, const char *sandbox,
                                char buf[static PREPARE_PATH_MAX]) {
    snprintf(buf, PREPARE_PATH_MAX, "%s/private/%s", p->run, sandbox);
    return buf;
}

bool prepare_has_anonymous_volumes(const struct paths *p, const char *task) {
    char dir[PREPARE_PATH_MAX], anonymous[PREPARE_PATH_MAX + 16];
    snprintf(anonymous, sizeof anonymous, "%s/%s", prepare_task_dir(p, task, dir),
             PREPARE_ANONYMOUS);
    return access(anonymous, F_OK) == 0;
}

int prepare_move_task_subdir(const struct paths *p, const char *part, const char *from,
                             const char *to) {
    char dir[PREPARE_PATH_MAX], old[PREPARE_PATH_MAX + 16], new[sizeof old];
    snprintf(old, sizeof old, "%s/%s", prepare_task_dir(p, from, dir), part);
    snprintf(new, sizeof new, "%s/%s", prepare_task_dir(p, to, dir), part);
    if (access(new, F_OK) == 0) return 1;
    if (access(old, F_OK) < 0) return 0;
    int r = fd_mkdirs(AT_FDCWD, dir, 0700);
    return r < 0 ? r : rename(old, new) == 0 ? 1 : -errno;
}

int prepare_mount_private_tmpfs(const struct paths *p, struct err *err) {
    char dir[PATHS_FULL_MAX];
    struct statfs fs;
    struct stat here, above;
    paths_run(p, "private", dir);
    int r = fd_mkdirs(AT_FDCWD, dir, 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", dir);
    if (statfs(dir, &fs) < 0 || stat(dir, &here) < 0 || stat(p->run, &above) < 0)
        return err_set(err, -errno, "cannot stat %s", dir);
    if (fs.f_type == TMPFS_MAGIC && here.st_dev != above.st_dev) return 0; /* already mounted */
    /* Inodes are unlimited: a container that keeps deleted files open could otherwise exhaust them
     * for all containers. */
    r = sys_mount("orlop-private", dir, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC,
                  "mode=0700,size=256m,nr_inodes=0");
    return r < 0 ? err_set(err, r, "cannot mount a tmpfs on %s", dir) : 0;
}

void prepare_unmount_private_tmpfs(const struct paths *p) {
    char dir[PATHS_FULL_MAX];
    paths_run(p, "private", dir);
    if (sys_umount2(dir, MNT_DETACH) == 0) rmdir(dir);
}
