// SPDX-License-Identifier: Apache-2.0
/* Restore, run in the new container's cgroup and namespaces with the host's root. CRIU takes external mounts by
 * path, so each is resolved once by descriptor and remounted under CRIU_WORK_DIR, out of other writers' reach. */
#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"
#include "proto/platform/sys.h"
#include "runtime/container/criu.h"
#include "runtime/criu/commands.h"
#include "runtime/criu/run.h"

/* Bind-mounts the container's mount at TARGET, without submounts, on NAME in CRIU_WORK_DIR. */
static int bind_into_work_dir(const char *target, const char *name, struct err *err) {
    struct statx sx;
    auto_fd int at = sys_openat2(CRIU_SUBJECT, target, O_PATH | O_NOFOLLOW, 0,
                                 RESOLVE_IN_ROOT | RESOLVE_NO_SYMLINKS);
    if (at < 0 || statx(at, "", AT_EMPTY_PATH, STATX_TYPE, &sx) < 0 ||
        !(sx.stx_attributes & STATX_ATTR_MOUNT_ROOT) || S_ISLNK(sx.stx_mode))
        return err_say(err, -ENOENT, "the checkpointed mount at %s no longer exists", target);
    if ((S_ISDIR(sx.stx_mode) ? mkdir(name, 0700) : mknod(name, S_IFREG | 0600, 0)) < 0)
        return err_set(err, -errno, "cannot create a mount point for %s", target);
    auto_fd int m = sys_open_tree(at, "", OPEN_TREE_CLONE | AT_EMPTY_PATH);
    int r = m < 0 ? m : sys_move_mount(m, "", AT_FDCWD, name, MOVE_MOUNT_F_EMPTY_PATH);
    return r < 0 ? err_set(err, r, "cannot mount %s for criu", target) : 0;
}

static int add_external_mounts_and_stdio(struct run *run, struct err *err) {
    auto_free char *all = NULL;
    size_t len = 0;
    int r = fd_read_file(CRIU_DIR, CRIU_OUTSIDE, CRIU_OUTSIDE_BYTES, &all, &len);
    if (r < 0) return err_set(err, r, "cannot read the list of external mounts");
    for (size_t i = 0, at = 0; r == 0 && at < len; i++, at += strlen(all + at) + 1) {
        char name[24];
        if (i >= CRIU_STREAMS) {
            snprintf(name, sizeof name, "m%zu", i);
            run_add_argument(run, "--external=mnt[%s]:" CRIU_WORK_DIR "/%s", name, name);
            r = bind_into_work_dir(all + at, name, err);
        } else if (all[at]) {
            int fd = fcntl((int) i, F_DUPFD, CRIU_FDS_END); /* stays open for CRIU to inherit */
            if (fd < 0) return err_set(err, -errno, "standard streams");
            run_add_argument(run, "--inherit-fd=fd[%d]:%s", fd, all + at);
        }
    }
    return r;
}

/* CRIU leaves a directory in /tmp when it is killed, so it gets a private /tmp. If CRIU is
 * installed below /tmp, that directory stays visible. */
static int mount_private_tmp(const char *criu, struct err *err) {
    static const char tmp[] = "/tmp/";
    char top[PROGRAM_PATH_MAX];
    const char *end = str_starts(criu, tmp) ? strchr(criu + strlen(tmp), '/') : NULL;
    if (str_starts(criu, tmp) && !end) return 0;
    snprintf(top, sizeof top, "%.*s", end ? (int) (end - criu) : 0, criu);
    auto_fd int own = end ? sys_open_tree(AT_FDCWD, top, OPEN_TREE_CLONE) : -1;
    int r = end && own < 0 ? own : sys_mount("orlop-criu", tmp, "tmpfs", MS_NOSUID, "mode=700");
    if (r == 0 && end && mkdir(top, 0700) < 0) r = -errno;
    if (r == 0 && end) r = sys_move_mount(own, "", AT_FDCWD, top, MOVE_MOUNT_F_EMPTY_PATH);
    return r < 0 ? err_set(err, r, "cannot make a /tmp for criu") : 0;
}

static int read_restored_pid(int32_t *ret, struct err *err) {
    auto_free char *text = NULL;
    uint32_t pid = 0;
    int r = fd_read_file(AT_FDCWD, "pid", 16, &text, NULL);
    if (r == 0) r = str_to_u32(text, INT32_MAX, &pid);
    *ret = (int32_t) pid;
    return r < 0 || !pid ? err_say(err, -EBADMSG, "criu did not report the restored pid") : 0;
}

int criu_resume(const char *criu, int32_t *ret_pid, struct err *err) {
    struct run run = {0};
    int r = run_begin(&run, criu, "restore", err);
    run_add_argument(&run, "--restore-detached");
    run_add_argument(&run, "--pidfile=" CRIU_WORK_DIR "/pid");
    run_add_argument(&run, "--root=" CRIU_WORK_DIR "/root");
    if (r == 0) r = bind_into_work_dir("/", "root", err);
    if (r == 0) r = add_external_mounts_and_stdio(&run, err);
    if (r == 0) r = mount_private_tmp(criu, err);
    if (r == 0) r = run_criu(&run, true, err);
    run_fini(&run);
    return r < 0 ? r : read_restored_pid(ret_pid, err);
}
