// SPDX-License-Identifier: Apache-2.0
#include "memory.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/fd.h"

/* PSI trigger: all tasks were stalled on memory for 5 of 10 seconds. */
static const char trigger[] = "full 5000000 10000000";

[[noreturn]] static void kill_on_pressure(int pressure) {
    (void) fd_write_file(AT_FDCWD, "/proc/self/oom_score_adj", "-1000"); /* protect this watcher */
    for (;;) {
        struct pollfd p = {.fd = pressure, .events = POLLPRI};
        if (poll(&p, 1, -1) == 1 && p.revents & POLLPRI)
            (void) fd_write_file(AT_FDCWD, "/proc/sysrq-trigger", "f"); /* invoke the OOM killer */
    }
}

int memory_start_pressure_killer(struct err *err) {
    auto_fd int pressure = open("/proc/pressure/memory", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    if (pressure < 0) return 0; /* the kernel lacks PSI */
    if (write(pressure, trigger, sizeof trigger) < 0)
        return err_set(err, -errno, "cannot watch memory");
    pid_t pid = fork();
    if (pid == 0) kill_on_pressure(pressure);
    return pid < 0 ? err_set(err, -errno, "cannot watch memory") : 0;
}
