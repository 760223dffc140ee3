// SPDX-License-Identifier: Apache-2.0
/* cli/up/started.h - what `docker compose up -d` waits for: every container has been started, healthy or
 * not.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_STARTED_H
#define ORLOP_CLI_STARTED_H

#include "cli/link/client.h"
#include "cli/screen/progress.h"

/* T had ended in BEFORE (NULL: there was no app), so another one takes its place. [any] */
bool started_is_old(const Orlop__AppStatusAnswer *before, const Orlop__TaskInfo *t);
/* T, the newest of its container, after an `up`. [any] */
enum progress_mark started_look(const Orlop__AppStatusAnswer *before, const Orlop__ServiceStatus *s,
                                const Orlop__TaskInfo *t);

/* What is followed: the containers of SERVICES. */
struct started {
    const char *app;
    const struct strv *services;
    const struct strv *jobs; /* those of them that others wait for: until they have completed */
    const Orlop__AppStatusAnswer *before; /* the app before it was written */
    uint64_t revision;                    /* that was written */
    uint32_t timeout_s;                   /* 0: until they have started or are blocked */
};

/* With Docker's lines. An exit code. */
int started_follow(struct client *c, const struct started *what);

#endif
