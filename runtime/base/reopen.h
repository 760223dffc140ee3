// SPDX-License-Identifier: Apache-2.0
/* runtime/base/reopen.h - reading what a container has left, from outside of its cgroup.
 *
 * Role     a container may make a node for any device, and to open one acts on it: a watchdog begins to count. So a
 *          name is opened with O_PATH and looked at, and then that very file is opened, whatever has its name by then.
 * Thread   [any]. Needs a /proc that shows the caller.
 */
#ifndef ORLOP_BASE_REOPEN_H
#define ORLOP_BASE_REOPEN_H

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

/* FD (O_PATH) was seen to be a file or a folder: a descriptor to read it by, or negative errno. */
static inline int reopen_to_read(int fd) {
    char path[40];
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    int r = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    return r < 0 ? -errno : r;
}

#endif
