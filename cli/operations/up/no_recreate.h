// SPDX-License-Identifier: Apache-2.0
/* `up --no-recreate` and `create --no-recreate`. */
#ifndef ORLOP_CLI_OPERATIONS_UP_NO_RECREATE_H
#define ORLOP_CLI_OPERATIONS_UP_NO_RECREATE_H

#include "cli/client/client.h"

/* Gives the services of APP that exist their deployed definitions, with the secrets, configs, volumes and networks that
 * those use. A rejected release does not count as deployed. STATUS may be NULL. Returns an exit code. */
must_use int no_recreate_keep_deployed(struct client *c, const Orlop__AppStatusAnswer *status,
                                       Orlop__App *app, struct arena *a);

#endif
