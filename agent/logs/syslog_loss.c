// SPDX-License-Identifier: Apache-2.0
#include "agent/logs/syslog_loss.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/err.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"

bool syslog_loss_marker_load(struct syslog_loss_marker *m, const char *state_dir) {
    snprintf(m->path, sizeof m->path, "%s/syslog-unconfirmed", state_dir);
    m->exists = access(m->path, F_OK) == 0;
    return m->exists;
}

static int create_file(const char *path) {
    auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    return fd < 0 ? -errno : 0;
}

static int remove_file(const char *path) {
    return unlink(path) < 0 && errno != ENOENT ? -errno : 0;
}

void syslog_loss_marker_set(struct syslog_loss_marker *m, bool exists) {
    if (exists == m->exists) return;
    const int r = exists ? create_file(m->path) : remove_file(m->path);
    if (r < 0 && !m->has_warned)
        log_warn("syslog.marker", "path=%s err=\"%s\" next=retry", m->path, err_text(r));
    m->has_warned = r < 0;
    if (r == 0) m->exists = exists;
}
