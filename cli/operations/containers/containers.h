// SPDX-License-Identifier: Apache-2.0
/* Lists the containers that a command applies to, by app or by name. */
#ifndef ORLOP_CLI_OPERATIONS_CONTAINERS_CONTAINERS_H
#define ORLOP_CLI_OPERATIONS_CONTAINERS_CONTAINERS_H

#include "cli/client/client.h"
#include "cli/core/args.h"

struct containers_query {
    const char *app;          /* NULL: of all apps */
    const struct args *names; /* services or containers; none, or NULL: all */
    bool all;                 /* include stopped containers */
};

/* Lists each container once, sorted by name, in A. Returns 0, or an exit code after printing the error. */
must_use int containers_list(struct client *c, const struct containers_query *q, struct arena *a,
                             Orlop__TaskListAnswer **ret);

#endif
