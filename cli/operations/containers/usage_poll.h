// SPDX-License-Identifier: Apache-2.0
/* Polls container resource usage for `stats` and `top`, once or every second. Redraws in place on a terminal. */
#ifndef ORLOP_CLI_OPERATIONS_CONTAINERS_USAGE_POLL_H
#define ORLOP_CLI_OPERATIONS_CONTAINERS_USAGE_POLL_H

#include "containers.h"

struct live_look {
    const Orlop__TaskListAnswer *containers;
    const Orlop__TaskUsageAnswer *now, *before; /* the previous sample; lacks newly started tasks */
};

struct live {
    struct containers_query of;
    bool processes; /* also fetch process lists */
    bool rates;     /* take two samples before the first output */
    bool stream;    /* until ^C */
    int (*print)(void *ctx, const struct live_look *look); /* an exit code */
    void *ctx;
};

/* An exit code. */
int live_run(struct cli *cli, const struct live *l);

/* The usage of TASK; NULL if it is not running. */
const Orlop__TaskUsage *live_usage(const Orlop__TaskUsageAnswer *a, const char *task);

#endif
