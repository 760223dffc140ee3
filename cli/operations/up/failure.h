// SPDX-License-Identifier: Apache-2.0
/* The report of a failed `up`: which services caused it, their logs, what is serving, and what to do next. */
#ifndef ORLOP_CLI_OPERATIONS_UP_FAILURE_H
#define ORLOP_CLI_OPERATIONS_UP_FAILURE_H

#include "cli/client/client.h"

struct failed_up {
    const char *app;
    const struct strv *services;
    uint64_t revision;
    int64_t since_unix_ns;
};

/* Prints what follows the diagnosis, to stderr. */
void failure_print_summary(struct cli *cli, struct client *c, const struct failed_up *up);

#endif
