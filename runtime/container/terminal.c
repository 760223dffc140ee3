// SPDX-License-Identifier: Apache-2.0
#include "terminal.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <termios.h>

#include "mounts.h"
#include "proto/base/fd.h"

/* The kernel counts the terminals of all containers together. And it keeps up to 60 KiB for each that no cgroup counts. */
int terminal__make_instance(bool tenant, uint32_t first_id, struct err *err) {
    enum { TTY_GROUP = 5 };
    char gid[12];
    snprintf(gid, sizeof gid, "%u", first_id + TTY_GROUP);
    const struct mount_option options[] = {{"mode", "620"},
                                           {"ptmxmode", "0666"},
                                           {"gid", gid},
                                           {"max", tenant ? "64" : "1024"},
                                           {NULL, NULL}};
    return mounts__new_fs("devpts", options, MOUNT_ATTR_NOSUID | MOUNT_ATTR_NOEXEC, err);
}

int terminal__open_master(struct terminal *t, int devpts, uint32_t rows, uint32_t cols,
                          struct err *err) {
    t->master = openat(devpts, "ptmx", O_RDWR | O_NOCTTY | O_CLOEXEC | O_NOFOLLOW);
    if (t->master < 0) return err_set(err, -errno, "cannot open ptmx");
    if (rows == 0 && cols == 0) return 0;
    struct winsize size = {.ws_row = (unsigned short) rows, .ws_col = (unsigned short) cols};
    if (ioctl(t->master, TIOCSWINSZ, &size) < 0)
        return err_set(err, -errno, "cannot set the terminal size");
    return 0;
}

int terminal__open_slave(int master, struct err *err) {
    int unlocked = 0;
    if (ioctl(master, TIOCSPTLCK, &unlocked) < 0)
        return err_set(err, -errno, "cannot unlock the terminal");
    int slave = ioctl(master, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC);
    return slave < 0 ? err_set(err, -errno, "cannot open the terminal") : slave;
}

void terminal__close(struct terminal *t) {
    fd_close(&t->devpts);
    fd_close(&t->master);
    fd_close(&t->slave);
}
