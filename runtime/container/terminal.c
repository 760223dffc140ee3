// SPDX-License-Identifier: Apache-2.0
#include "terminal.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <sys/ioctl.h>
#include <termios.h>

#include "mounts.h"
#include "proto/base/fd.h"

/* The kernel counts the terminals of all containers together. And it keeps up to 60 KiB for each that no cgroup counts. */
const struct mount_option *terminal__options(bool tenant) {
    static const struct mount_option options[2][5] = {
        {{"mode", "620"}, {"ptmxmode", "0666"}, {"gid", "5"}, {"max", "1024"}, {NULL, NULL}},
        {{"mode", "620"}, {"ptmxmode", "0666"}, {"gid", "5"}, {"max", "64"}, {NULL, NULL}}};
    return options[tenant];
}

int terminal__make_instance(struct terminal *t, bool tenant, struct err *err) {
    t->devpts = mounts__new_fs("devpts", terminal__options(tenant),
                               MOUNT_ATTR_NOSUID | MOUNT_ATTR_NOEXEC, err);
    return t->devpts < 0 ? t->devpts : 0;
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
