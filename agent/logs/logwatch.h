// SPDX-License-Identifier: Apache-2.0
/* Watches log directories with one shared inotify instance, since the default limit is 128 per user.
 * Each change notifies all waiters of its directory once, and a queue overflow notifies every waiter. A waiter
 * without an inotify watch is notified twice a second. Event loop only; waiters are borrowed. */
#ifndef ORLOP_AGENT_LOGS_LOGWATCH_H
#define ORLOP_AGENT_LOGS_LOGWATCH_H

#include <uv.h>

#include "proto/base/list.h"

struct logwatch;

struct logwatch_waiter { /* zeroed = waits for nothing */
    struct list node;
    struct logwatch_dir *dir;
    void (*changed)(struct logwatch_waiter *w); /* must not call this module */
};

must_use int logwatch_new(uv_loop_t *loop, struct logwatch **ret);
/* Reports changes from now on. The directory descriptor DIR is used only during the call. */
must_use int logwatch_wait(struct logwatch *l, struct logwatch_waiter *w, int dir,
                           void (*changed)(struct logwatch_waiter *w));
void logwatch_forget(struct logwatch *l, struct logwatch_waiter *w); /* idempotent */
/* Requires that no waiters remain. Frees L, which may be NULL. */
void logwatch_close(struct logwatch *l);

#endif
