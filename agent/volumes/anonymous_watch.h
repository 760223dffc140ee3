// SPDX-License-Identifier: Apache-2.0
/* Tracks whether each task's anonymous volumes hold data, for TaskStatus.anonymous_unchanged. Event loop only.
 * They are scanned in the thread pool: periodically, when the task's state changes, and after an inotify event.
 * The event lets the scheduler learn of a first write before a drain can act on the previous status. */
#ifndef ORLOP_AGENT_VOLUMES_ANONYMOUS_WATCH_H
#define ORLOP_AGENT_VOLUMES_ANONYMOUS_WATCH_H

#include "agent/core/core.h"

struct anonymous_watch;

/* T needs a new status report. */
typedef void anonymous_watch_fn(void *ctx, struct task *t);

struct anonymous_watch *anonymous_watch_new(struct core *core, anonymous_watch_fn *changed,
                                            void *ctx);
/* W may be NULL. */
void anonymous_watch_close(struct anonymous_watch *w);
/* Completes the STATUS of T, which has anonymous volumes. It delays `gone` for one last scan, because the scheduler
 * may then delete unchanged volumes. The first call starts to track T, until it or its volumes are gone. */
void anonymous_watch_update_task_status(struct anonymous_watch *w, const struct task *t,
                                        Orlop__TaskStatus *status);

#endif
