// SPDX-License-Identifier: Apache-2.0
/* cli/containers/live.h - what containers take at this moment, once or again each second: `stats`, `top`.
 *
 * Role     asks which containers there are and what they take; redraws in place on a terminal, until ^C.
 * Thread   one.
 */
#ifndef ORLOP_CLI_LIVE_H
#define ORLOP_CLI_LIVE_H

#include "containers.h"

struct live_look {
    const Orlop__TaskListAnswer *containers;
    const Orlop__TaskUsageAnswer *now,
        *before; /* BEFORE: a moment ago; what had not started is not in it */
};

struct live {
    struct containers_query of;
    bool processes;                                        /* ask for them */
    bool rates;                                            /* the first look has one before it */
    bool stream;                                           /* until ^C */
    int (*print)(void *ctx, const struct live_look *look); /* an exit code */
    void *ctx;
};

/* An exit code. */
int live_run(struct cli *cli, const struct live *l);

/* What TASK takes; NULL: it does not run. */
const Orlop__TaskUsage *live_usage(const Orlop__TaskUsageAnswer *a, const char *task);

#endif
