// SPDX-License-Identifier: Apache-2.0
/* Waits until every container has started, healthy or not, like `docker compose up -d`. */
#ifndef ORLOP_CLI_OPERATIONS_UP_WAIT_STARTED_H
#define ORLOP_CLI_OPERATIONS_UP_WAIT_STARTED_H

#include "cli/client/client.h"
#include "cli/output/progress.h"

/* Whether T had already exited in BEFORE (NULL: a new app), and will be replaced. */
bool started_task_exited_before_up(const Orlop__AppStatusAnswer *before, const Orlop__TaskInfo *t);
/* Start progress of T, the newest task of its container. */
enum progress_mark started_progress(const Orlop__AppStatusAnswer *before,
                                    const Orlop__ServiceStatus *s, const Orlop__TaskInfo *t);

struct started {
    const char *app;
    const struct strv *services;
    const struct strv *jobs;              /* one-shot dependencies, which must complete */
    const Orlop__AppStatusAnswer *before; /* status before the deployment */
    uint64_t revision;                    /* the deployed revision */
    uint32_t timeout_s;                   /* 0: until they have started or are blocked */
};

/* Prints Docker-style progress. Returns an exit code. */
int wait_started_run(struct client *c, const struct started *what);

#endif
