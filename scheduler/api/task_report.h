// SPDX-License-Identifier: Apache-2.0
/* A task's status as shown by `ps`, `why`, `up` and JSON output. state/rules.h defines desired state and readiness.
 * No I/O. */
#ifndef ORLOP_SCHEDULER_API_TASK_REPORT_H
#define ORLOP_SCHEDULER_API_TASK_REPORT_H

#include "scheduler/state/state.h"

enum {
    TOLD_TEXT_MAX = ERR_TEXT_MAX + 200,
    TOLD_FAILURES = 3,
    TOLD_STANDS_MS = 10000,   /* uptime that ends a crash loop (REC_WINDOW_MS) */
    TOLD_ELSEWHERE_MS = 2500, /* delay before reporting that it listens elsewhere */
    TOLD_NOWHERE_MS = 10000,  /* delay before reporting that it does not listen */
};

/* "node2 has been down for 8 s" */
bool told_down(const struct node *n, int64_t now_ms, char ret[static TOLD_TEXT_MAX]);
/* T's status comes from a restored backup, and its node has not reported since. */
bool told_of_backup(const struct task *t);
/* T's status is unknown, for that reason or because its node is down. RET says which. */
bool told_unknown(const struct task *t, int64_t now_ms, char ret[static TOLD_TEXT_MAX]);

/* T exited with code 0 without being stopped, which is not a failure. */
bool told_ended(const struct task *t);

/* Reports a published port without a listener, after a delay: "nothing listens on 8080 in shop-web-1; it listens on
 * 80". */
bool told_silent(const struct task *t, int64_t now_ms, char ret[static TOLD_TEXT_MAX]);
bool told_silent_on(const struct task *t, uint32_t port, int64_t now_ms,
                    char ret[static TOLD_TEXT_MAX]);

/* Describes how an update waits for such a port of the new task T. */
const char *told_deaf(const struct task *t, char ret[static TOLD_TEXT_MAX]);

/* Whether T is in a crash loop, even if it is running now. */
bool told_loops(const struct task *t, int64_t now_ms);
/* It was started again by its restart policy:
 * "up for 2 s; restarted 5 times in 19 s, last: exited with code 1". */
bool told_restarts(const struct task *t, int64_t now_ms, char ret[static TOLD_TEXT_MAX]);

/* The task that `exec` and similar commands use. During a replacement it is the new one, once that runs. SLOT 0: the
 * first running replica. NULL: none runs. */
const struct task *told_container(const struct service *svc, uint32_t slot);
/* T's role in a replacement; "" if there is none. */
const char *told_role(const struct task *t);

#endif
