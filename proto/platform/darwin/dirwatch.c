// SPDX-License-Identifier: Apache-2.0
/* Polls, because a kqueue needs a descriptor for each file, and FSEvents needs a framework that only a Mac can link.
 * The descriptor is a kqueue with a timer, so it is also readable when nothing has changed. One watcher per process. */
#include "proto/platform/dirwatch.h"

#include <sys/event.h>

#include "compat.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/platform/dirscan.h"

/* The pause grows with the duration of a scan, so that a large tree uses about a tenth of a CPU. */
enum { PAUSE_MIN_MS = 300, PAUSE_PER_SCAN_TIME = 10 };

static struct dirscan scan;

static int start_timer(int queue, int64_t ms) {
    struct kevent timer = {.filter = EVFILT_TIMER,
                           .flags = EV_ADD | EV_ONESHOT,
                           .data = ms < PAUSE_MIN_MS ? PAUSE_MIN_MS : ms};
    return kevent(queue, &timer, 1, NULL, 0, NULL) < 0 ? -errno : 0;
}

int dirwatch_open(void) {
    auto_fd int queue = kqueue();
    if (queue < 0 || fcntl(queue, F_SETFD, FD_CLOEXEC) < 0) return -errno;
    dirscan_fini(&scan);
    int r = start_timer(queue, 0);
    return r < 0 ? r : steal_fd(&queue);
}

int dirwatch_add(int, const char *dir) {
    return dirscan_add(&scan, dir);
}

int dirwatch_read(int fd, int (*each)(void *ctx, const struct dirwatch_event *e), void *ctx) {
    if (kevent(fd, NULL, 0, &(struct kevent){0}, 1, &(struct timespec){0}) <= 0) return 0;
    int64_t start = clock_mono_ms();
    int r = dirscan_compare(&scan, each, ctx);
    int timer = start_timer(fd, (clock_mono_ms() - start) * PAUSE_PER_SCAN_TIME);
    return r < 0 ? r : timer;
}
