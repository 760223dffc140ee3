// SPDX-License-Identifier: Apache-2.0
/* The response to `orlop why` while it is built. Features add their lines to it (core/feature.h). */
#ifndef ORLOP_SCHEDULER_API_WHY_H
#define ORLOP_SCHEDULER_API_WHY_H

#include "describe.h"

enum { WHY_LINES_MAX = 200, WHY_LOGS_MAX = 8, WHY_RECENT_MS = 600000 };

struct why {
    struct sched *sched;
    struct describe d;
    const char *lines[WHY_LINES_MAX];
    size_t n;
    bool healthy;
    Orlop__WhyLog *logs[WHY_LOGS_MAX];
    size_t n_logs;
    struct map seen; /* services that were explained */
    struct map away; /* service -> cached result of is_away() */
};

/* Adds a line, unless the response is full. */
void why_printf(struct why *w, const char *fmt, ...) printf_like(2, 3);
/* Makes the client show the end of T's log below the last line. */
void why_attach_log(struct why *w, const struct task *t, int64_t ended_unix_ms);
/* Adds a line about T's restarts, if there were any. */
void why_restarts(struct why *w, const struct task *t, const char *name);
/* Adds lines about the egress denials of SVC's tasks, or of ONLY unless it is NULL. */
void why_egress_denials(struct why *w, const struct service *svc, const struct task *only);

#endif
