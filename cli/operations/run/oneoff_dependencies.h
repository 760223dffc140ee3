// SPDX-License-Identifier: Apache-2.0
/* Provides the services on which a one-off container depends. Both functions return an exit code. */
#ifndef ORLOP_CLI_OPERATIONS_RUN_ONEOFF_DEPENDENCIES_H
#define ORLOP_CLI_OPERATIONS_RUN_ONEOFF_DEPENDENCIES_H

#include "cli/client/client.h"
#include "cli/compose/compose.h"
#include "oneoff.h"

/* Deploys them from PROJECT, as `up` does, and waits for them. Modifies APP, the project's manifest. */
must_use int oneoff_dependencies_deploy(struct client *c, const struct oneoff *o,
                                        struct compose_project *project, Orlop__App *app,
                                        struct arena *a);
/* Only starts their stopped containers: nothing is replaced, and no migration runs again. APP is the one-off's manifest. */
must_use int oneoff_dependencies_start(struct client *c, const struct oneoff *o,
                                       const Orlop__App *app);

#endif
