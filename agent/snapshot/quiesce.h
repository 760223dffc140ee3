// SPDX-License-Identifier: Apache-2.0
/* Quiesces one container for a snapshot: `before` hook, freeze, thaw, `after` hook. A marker in RUN/stilled lets the
 * next agent finish after a crash. The reconciler and scheduler do not see the freeze.
 * Event loop only; DONE is never synchronous. Each command times out after STILL_HOOK_MS. */
#ifndef ORLOP_AGENT_SNAPSHOT_QUIESCE_H
#define ORLOP_AGENT_SNAPSHOT_QUIESCE_H

#include "agent/snapshot/internal.h"
#include "snapshot_api.pb-c.h"

enum { STILL_HOOK_MS = 60000 };

struct still;

/* A text with ERR->code 0 is a warning. */
typedef void (*still_done)(void *ctx, const struct err *err);

/* If the task is running, runs `before` and flushes a micro-VM's page cache. WHAT is copied. -EBUSY: the container
 * is starting, or still in an earlier snapshot. */
must_use int still_begin(struct asnapshots *p, const Orlop__CaptureTask *what, still_done done,
                         void *ctx, struct still **ret, struct err *err);
/* Requests a memory dump into FOLDER, borrowed until still_end. Returns false if the task is not running. */
bool still_keep_memory(struct still *s, int folder);
/* Returns 1 once frozen, or 0 to poll again. */
must_use int still_freeze(struct still *s, struct err *err);
bool still_asks_guest(const struct still *s); /* the guest does the freeze, not the cgroup */
/* Call once all tasks are frozen. Returns 1 if DONE will be called again after the dump, 0 if there is no dump. */
must_use int still_save(struct still *s, struct err *err);
/* -EBUSY: another attempt has begun since still_begin. */
must_use int still_check(const struct still *s, struct err *err);
/* Valid at any step: thaws, runs `after`, calls DONE (optional) instead of any earlier callback, and frees S. */
void still_end(struct still *s, still_done done, void *ctx);
/* Cancels the callbacks passed to still_end with CTX. */
void still_forget(struct asnapshots *p, const void *ctx);

/* Runs `after` if T resumed from memory that was saved after `before`. */
void still_after_resume(struct asnapshots *p, struct task *t);

/* Finishes the sequences that an earlier agent left incomplete. */
void stills_resume(struct asnapshots *p);
/* Call after still_end on all. Unfinished `after` hooks are left to the next agent, without callbacks. */
void stills_close(struct asnapshots *p);

#endif
