// SPDX-License-Identifier: Apache-2.0
/* agent/snapshot/still.h - one container during a snapshot: `before`, standing still, going on, `after`.
 *
 * Role     a note in RUN/stilled is there from before the first to behind the last, so that the next agent ends what this one
 *          has begun. Reconciler and scheduler know nothing of it.
 * Thread   [loop]. DONE is never called inside a call of this header.
 * Limits   STILL_HOOK_MS for each command.
 */
#ifndef ORLOP_AGENT_SNAPSHOT_STILL_H
#define ORLOP_AGENT_SNAPSHOT_STILL_H

#include "agent/snapshot/part.h"
#include "snapshot_api.pb-c.h"

enum { STILL_HOOK_MS = 60000 };

struct still;

/* ERR->code 0 with a text: it is worth a note. */
typedef void (*still_done)(void *ctx, const struct err *err);

/* Runs `before`, and has a micro-VM write its page cache, if WHAT runs. WHAT is copied. -EBUSY: the container starts, or an
 * earlier snapshot is not through with it. */
must_use int still_begin(struct asnapshots *p, const Orlop__CaptureTask *what, still_done done,
                         void *ctx, struct still **ret, struct err *err);
/* Its memory shall be written into FOLDER, which is borrowed until still_end. False: it does not run. */
bool still_keep_memory(struct still *s, int folder);
/* 1: nothing of it runs; 0: ask again. */
must_use int still_freeze(struct still *s, struct err *err);
bool still_asks_guest(const struct still *s); /* for that, in the place of the kernel */
/* All stand still. 1: DONE of still_begin comes once more, when its memory is written; 0: it keeps none. */
must_use int still_save(struct still *s, struct err *err);
/* -EBUSY: another attempt has begun since still_begin. */
must_use int still_check(const struct still *s, struct err *err);
/* At any step: thaws at once, runs `after`, calls DONE (may be NULL) and no earlier one, and frees S. */
void still_end(struct still *s, still_done done, void *ctx);
/* Those that have been ended with CTX call nobody. */
void still_forget(struct asnapshots *p, const void *ctx);

/* T runs, and may have gone on from a memory that has seen `before`: then `after` runs. */
void still_after_resume(struct asnapshots *p, struct task *t);

/* What an earlier agent has left. */
void stills_resume(struct asnapshots *p);
/* All have been ended. Those whose `after` is not over are left to the next agent, and call nobody. */
void stills_close(struct asnapshots *p);

#endif
