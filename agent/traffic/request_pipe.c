// SPDX-License-Identifier: Apache-2.0
#include "agent/traffic/request_pipe.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

/* Only unread lines use memory. The larger size needs CAP_SYS_RESOURCE. */
enum { PIPE_BYTES = 8 << 20, PIPE_BYTES_UNPRIVILEGED = 1 << 20 };

int request_pipe_open(const char *path) {
    if (mkfifo(path, 0600) < 0 && errno != EEXIST) return -errno;
    int fd = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0) return -errno;
    if (fcntl(fd, F_SETPIPE_SZ, PIPE_BYTES) < 0)
        (void) fcntl(fd, F_SETPIPE_SZ, PIPE_BYTES_UNPRIVILEGED);
    return fd;
}
