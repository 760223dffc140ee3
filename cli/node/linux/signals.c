// SPDX-License-Identifier: Apache-2.0
#include "signals.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/signalfd.h>

int signals_open_signalfd(int *ret) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGHUP);
    if (sigprocmask(SIG_BLOCK, &set, NULL) == 0 && (*ret = signalfd(-1, &set, SFD_CLOEXEC)) >= 0)
        return 0;
    return cli_fail(EXIT_FAILED, "cannot catch signals: %s", err_text(errno));
}

bool signals_readable(int fd) {
    struct pollfd f = {.fd = fd, .events = POLLIN};
    return fd >= 0 && poll(&f, 1, 0) > 0;
}
