// SPDX-License-Identifier: Apache-2.0
#include "memory.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/fd.h"

/* Nobody has got on for 5 of 10 s. */
static const char trigger[] = "full 5000000 10000000";

_Noreturn static void watch(int pressure) {
    (void) !fd_write_file(AT_FDCWD, "/proc/self/oom_score_adj",
                          "-1000"); /* else it is one more to die */
    for (;;) {
        struct pollfd p = {.fd = pressure, .events = POLLPRI};
        if (poll(&p, 1, -1) == 1 && p.revents & POLLPRI)
            (void) !fd_write_file(AT_FDCWD, "/proc/sysrq-trigger",
                                  "f"); /* there may be nobody to kill */
    }
}

int memory_watch(struct err *err) {
    auto_fd int pressure = open("/proc/pressure/memory", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    if (pressure < 0) return 0; /* a kernel that does not measure it */
    if (write(pressure, trigger, sizeof trigger) < 0)
        return err_set(err, -errno, "cannot watch memory");
    pid_t pid = fork();
    if (pid == 0) watch(pressure);
    return pid < 0 ? err_set(err, -errno, "cannot watch memory") : 0;
}
