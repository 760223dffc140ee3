// SPDX-License-Identifier: Apache-2.0
/* cli/containers/containers.h - the containers that a verb is about: of an app, or those that are named.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_CONTAINERS_H
#define ORLOP_CLI_CONTAINERS_H

#include "cli/args.h"
#include "cli/link/client.h"

struct containers_query {
    char *app;                /* NULL: of all apps */
    const struct args *names; /* services or containers; none, or NULL: all */
    bool all;                 /* ended ones too */
};

/* Each container once, as it is now, by name; in A. 0 or an exit code, with the reason printed. */
must_use int containers_list(struct client *c, const struct containers_query *q, struct arena *a,
                             Orlop__TaskListAnswer **ret);

#endif
