// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/told.h - what people are told of one task: the one reading of its state for `ps`, `why`, `up`
 * and JSON.
 *
 * Role     sentences and verdicts; what is wanted of it, and whether it serves, is state/rules.h's.
 * Thread   [loop]; pure.
 */
#ifndef ORLOP_SCHEDULER_TOLD_H
#define ORLOP_SCHEDULER_TOLD_H

#include "scheduler/state/state.h"

enum {
    TOLD_TEXT_MAX = ERR_TEXT_MAX + 200,
    TOLD_FAILURES = 3,
    TOLD_STANDS_MS = 10000,   /* it has run so long: that is over (REC_WINDOW_MS) */
    TOLD_ELSEWHERE_MS = 2500, /* it listens, and so has come up, but not where it is expected */
    TOLD_NOWHERE_MS = 10000,  /* it may still be on its way */
};

/* "node2 is down since 8 s" */
bool told_down(const struct node *n, int64_t now_ms, char ret[static TOLD_TEXT_MAX]);
/* A backup was restored, and its node has not told since what it runs: its status is the backup's. */
bool told_of_backup(const struct task *t);
/* That, or its node is not heard, so nobody knows how it is: the same. */
bool told_unknown(const struct task *t, int64_t now_ms, char ret[static TOLD_TEXT_MAX]);

/* Its program has ended with 0, and nobody wanted it to end: it does not run, which is no failure of its own. */
bool told_ended(const struct task *t);

/* A published port on which nothing listens, once that is no matter of patience:
 * "nothing listens on 8080 in shop-web-1; it listens on 80". */
bool told_silent(const struct task *t, int64_t now_ms, char ret[static TOLD_TEXT_MAX]);
bool told_silent_on(const struct task *t, uint32_t port, int64_t now_ms,
                    char ret[static TOLD_TEXT_MAX]);

/* T, with such a port, is new in an update: what that waits for, and for how long. */
const char *told_deaf(const struct task *t, char ret[static TOLD_TEXT_MAX]);

/* It ends again and again, too soon after each start: also while it happens to run. */
bool told_loops(const struct task *t, int64_t now_ms);
/* It was started again by its restart policy:
 * "up for 2 s; restarted 5 times in 19 s, last: exited with code 1". */
bool told_restarts(const struct task *t, int64_t now_ms, char ret[static TOLD_TEXT_MAX]);

/* While it is replaced, a container's name is that of two: the one that `exec` and the others mean is the new one, once
 * that runs, as after `up -d` with Docker. NULL: none runs. SLOT 0: the first that does. */
const struct task *told_container(const struct service *svc, uint32_t slot);
/* Which of the two T is; "": it is alone. */
const char *told_role(const struct task *t);

#endif
