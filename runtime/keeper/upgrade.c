// SPDX-License-Identifier: Apache-2.0
/* Upgrades the keeper with execve, so it remains the containers' parent; it then recovers as after a crash. The
 * anchor requests this once it holds all FIFOs. Starts, execs and attaches delay it, because they are not recorded. */
#include <fcntl.h>
#include <unistd.h>

#include "keeper.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/platform/sys.h"

static bool calm(const struct keeper *k) {
    const char *id;
    void *value;
    if (k->n_execs || k->n_taps || k->hold.child_pidfd.ready) return false;
    for (size_t i = 0; map_next(&k->tasks, &i, &id, &value);) {
        const struct attempt *a = keeper__attempt_living(value);
        if (a && a->state == ATTEMPT_STARTING) return false;
    }
    return true;
}

void keeper__upgrade_turn(struct keeper *k) {
    if (k->upgrade < 0 || !calm(k)) return;
    log_info("keeper.upgrade", "next=\"exec the new executable\"");
    (void) fcntl(k->lock, F_SETFD, 0); /* held all the time: no other keeper may come */
    int r = sys_execveat(k->upgrade, "", k->argv, environ, AT_EMPTY_PATH);
    (void) fcntl(k->lock, F_SETFD, FD_CLOEXEC);
    log_error("keeper.upgrade", "err=\"%s\" next=\"keep the current version\"", err_text(r));
    fd_close(&k->upgrade);
}
