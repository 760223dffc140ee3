// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "dirwatch.h"

enum {
    BATCH_BYTES = 8 << 10,
    ADDED = IN_CREATE | IN_MOVED_TO,
    REMOVED = IN_DELETE | IN_MOVED_FROM
};

int dirwatch_open(void) {
    int fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    return fd < 0 ? -errno : fd;
}

int dirwatch_add(int fd, const char *dir) {
    int id = inotify_add_watch(
        fd, dir, ADDED | REMOVED | IN_CLOSE_WRITE | IN_ATTRIB | IN_MODIFY | IN_EXCL_UNLINK);
    return id < 0 ? -errno : id;
}

int dirwatch_read(int fd, int (*each)(void *ctx, const struct dirwatch_event *e), void *ctx) {
    alignas(struct inotify_event) char batch[BATCH_BYTES];
    ssize_t n = read(fd, batch, sizeof batch);
    int r = 0;
    for (char *p = batch; n > 0 && p < batch + n && r >= 0;) {
        const struct inotify_event *raw = (const void *) p;
        const struct dirwatch_event e = {.overflow = raw->mask & IN_Q_OVERFLOW,
                                         .id = raw->wd,
                                         .name = raw->name,
                                         .is_dir = raw->mask & IN_ISDIR,
                                         .added = raw->mask & ADDED,
                                         .removed = raw->mask & REMOVED};
        /* An event without a name concerns the directory itself, and its parent reports that. */
        if (e.overflow || raw->len) r = each(ctx, &e);
        p += sizeof *raw + raw->len;
    }
    return r;
}
