// SPDX-License-Identifier: Apache-2.0
/* Quiesces one container for a snapshot: `before` hook, freeze, thaw, `after` hook. A marker in RUN/stilled lets the
 * next agent finish after a crash. The reconciler and scheduler do not see the freeze.
 * Event loop only; DONE is never synchronous. Each command times out after QUIESCE_HOOK_MS. */
#ifndef ORLOP_AGENT_SNAPSHOT_QUIESCE_H
#define ORLOP_AGENT_SNAPSHOT_QUIESCE_H

#include "agent/snapshot/internal.h"
#include "snapshot_api.pb-c.h"

enum { QUIESCE_HOOK_MS = 60000 };

struct quiesce;

/* A text with ERR->code 0 is a warning. */
typedef void (*quiesce_done)(void *ctx, const struct err *err);

/* If the task is running, runs `before` and flushes a micro-VM's page cache. WHAT is copied. -EBUSY: the container
 * is starting, or still in an earlier snapshot. */
must_use int quiesce_begin(struct asnapshots *p, const Orlop__CaptureTask *what, quiesce_done done,
                           void *ctx, struct quiesce **ret, struct err *err);
/* Requests a memory dump into FOLDER, borrowed until quiesce_thaw_and_run_after_hook. Returns false if the task is not running. */
bool quiesce_enable_memory_dump(struct quiesce *s, int folder);
/* Returns 1 once frozen, or 0 to poll again. */
must_use int quiesce_freeze(struct quiesce *s, struct err *err);
bool quiesce_uses_vm_pause(const struct quiesce *s); /* the guest does the freeze, not the cgroup */
/* Call once all tasks are frozen. Returns 1 if DONE will be called again after the dump, 0 if there is no dump. */
must_use int quiesce_start_memory_dump(struct quiesce *s, struct err *err);
/* -EBUSY: another attempt has begun since quiesce_begin. */
must_use int quiesce_check_not_restarted(const struct quiesce *s, struct err *err);
/* Valid at any step: thaws, runs `after`, calls DONE (optional) instead of any earlier callback, and frees S. */
void quiesce_thaw_and_run_after_hook(struct quiesce *s, quiesce_done done, void *ctx);
/* Cancels the callbacks passed to quiesce_thaw_and_run_after_hook with CTX. */
void quiesce_cancel_callbacks(struct asnapshots *p, const void *ctx);

/* Runs `after` if T resumed from memory that was saved after `before`. */
void quiesce_run_hook_if_resumed(struct asnapshots *p, struct task *t);

/* Finishes the sequences that an earlier agent left incomplete. */
void quiesce_recover_after_restart(struct asnapshots *p);
/* Call after quiesce_thaw_and_run_after_hook on all. Unfinished `after` hooks are left to the next agent, without callbacks. */
void quiesce_free_all(struct asnapshots *p);

#endif
