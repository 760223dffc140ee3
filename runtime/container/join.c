// SPDX-License-Identifier: Apache-2.0
/* Joins another container's namespaces by pidfd, never by path. spawn__clone_into joins its PID namespace. */
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "child.h"
#include "proto/base/fd.h"
#include "proto/platform/sys.h"

static int enter(int pidfd, int what, struct err *err) {
    if (setns(pidfd, what) == 0) return 0;
    if (errno == ESRCH) return err_say(err, -ESRCH, "the namespace's container has exited");
    return err_set(err, -errno, "cannot enter another container's namespace");
}

int join__network(struct child *c, struct err *err) {
    return enter(c->join.network, CLONE_NEWNET, err);
}

/* What is mounted on /dev/shm where we are. Its owner may have put anything there. */
static int take_shm(struct err *err) {
    auto_fd int dir = sys_openat2(AT_FDCWD, "/dev/shm", O_PATH | O_DIRECTORY, 0,
                                  RESOLVE_NO_SYMLINKS | RESOLVE_NO_MAGICLINKS);
    struct statfs fs;
    if (dir < 0) return err_set(err, dir, "cannot access the other container's /dev/shm");
    if (fstatfs(dir, &fs) < 0)
        return err_set(err, -errno, "cannot access the other container's /dev/shm");
    if (fs.f_type != TMPFS_MAGIC)
        return err_say(err, -EPERM, "the other container's /dev/shm is not a tmpfs");
    int fd = sys_open_tree(dir, "", OPEN_TREE_CLONE | AT_EMPTY_PATH);
    return fd < 0 ? err_set(err, fd, "cannot access the other container's /dev/shm") : fd;
}

/* A mount is cloned in its own namespace only: there, and back to the root that we had. */
int join__ipc(struct child *c, struct err *err) {
    if (c->join.ipc < 0) return 0;
    int r = enter(c->join.ipc, CLONE_NEWIPC, err);
    if (r < 0) return r;
    auto_fd int own = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
    auto_fd int root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (own < 0 || root < 0) return err_set(err, -errno, "cannot open the current mount namespace");
    if ((r = enter(c->join.ipc, CLONE_NEWNS, err)) < 0) return r;
    c->shm = take_shm(err);
    if (setns(own, CLONE_NEWNS) < 0 || fchdir(root) < 0 || chroot(".") < 0)
        return err_set(err, -errno, "cannot return to the original mount namespace");
    return c->shm < 0 ? c->shm : 0;
}
