// SPDX-License-Identifier: Apache-2.0
/* Polls container resource usage for `stats` and `top`, once or every second. Redraws in place on a terminal. */
#ifndef ORLOP_CLI_OPERATIONS_CONTAINERS_USAGE_POLL_H
#define ORLOP_CLI_OPERATIONS_CONTAINERS_USAGE_POLL_H

#include "containers.h"

struct usage_poll_sample {
    const Orlop__TaskListAnswer *containers;
    const Orlop__TaskUsageAnswer *now, *before; /* the previous sample; lacks newly started tasks */
};

struct live {
    struct containers_query of;
    bool processes; /* also fetch process lists */
    bool rates;     /* take two samples before the first output */
    bool stream;    /* until ^C */
    int (*print)(void *ctx, const struct usage_poll_sample *look); /* an exit code */
    void *ctx;
};

/* Polls and prints as L specifies. Returns an exit code. */
int usage_poll_run(struct cli *cli, const struct live *l);

/* The usage of TASK; NULL if it is not running. */
const Orlop__TaskUsage *usage_poll_find(const Orlop__TaskUsageAnswer *a, const char *task);

#endif
