// SPDX-License-Identifier: Apache-2.0
/* A task's status as shown by `ps`, `why`, `up` and JSON output. state/rules.h defines desired state and readiness.
 * No I/O. */
#ifndef ORLOP_SCHEDULER_CORE_TASK_REPORT_H
#define ORLOP_SCHEDULER_CORE_TASK_REPORT_H

#include "scheduler/state/state.h"

enum {
    TASK_REPORT_TEXT_MAX = ERR_TEXT_MAX + 200,
    TASK_REPORT_FAILURES = 3,
    TASK_REPORT_STABLE_MS = 10000, /* uptime that ends a crash loop (REC_WINDOW_MS) */
};

/* "node2 has been down for 8 s" */
bool task_report_node_down(const struct node *n, int64_t now_ms,
                           char ret[static TASK_REPORT_TEXT_MAX]);
/* T's status comes from a restored backup, and its node has not reported since. */
bool task_report_predates_restore(const struct task *t);
/* T's status is unknown, for that reason or because its node is down. RET says which. */
bool task_report_state_unknown(const struct task *t, int64_t now_ms,
                               char ret[static TASK_REPORT_TEXT_MAX]);

/* T exited with code 0 without being stopped, which is not a failure. */
bool task_report_service_exited(const struct task *t);

/* Reports that T is ready but unreachable (state/reach.h): "nothing listens on 8080 in shop-web-1; it listens on 80". */
bool task_report_unreachable(const struct task *t, int64_t now_ms,
                             char ret[static TASK_REPORT_TEXT_MAX]);

/* Describes how an update waits for a closed port of the new task T. */
const char *task_report_port_wait(const struct task *t, char ret[static TASK_REPORT_TEXT_MAX]);

/* Whether T is in a crash loop, even if it is running now. */
bool task_report_crash_loop(const struct task *t, int64_t now_ms);
/* It was started again by its restart policy:
 * "up for 2 s; restarted 5 times in 19 s, last: exited with code 1". */
bool task_report_restarts(const struct task *t, int64_t now_ms,
                          char ret[static TASK_REPORT_TEXT_MAX]);

/* The task that `exec` and similar commands use. During a replacement it is the new one, once that runs. SLOT 0: the
 * first running replica. NULL: none runs. */
const struct task *task_report_find_running_task(const struct service *svc, uint32_t slot);
/* T's role in a replacement; "" if there is none. */
const char *task_report_role_in_update(const struct task *t);

/* TEXT without a leading "failed: ", for a message that already says so. */
const char *task_report_strip_failed_prefix(const char *text);

#endif
