// SPDX-License-Identifier: Apache-2.0
/* Safely opens a container's files from outside its cgroup. A container can create any device node, and opening one
 * has side effects, such as arming a watchdog. So the caller opens with O_PATH, checks the type, and reopens that
 * same inode. Thread-safe. Needs a /proc that shows the caller. */
#ifndef ORLOP_RUNTIME_LINUX_REOPEN_H
#define ORLOP_RUNTIME_LINUX_REOPEN_H

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

/* FD (O_PATH) must be a regular file or a directory. Returns a readable descriptor, or a negative errno. */
static inline int reopen_to_read(int fd) {
    char path[40];
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    int r = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    return r < 0 ? -errno : r;
}

#endif
