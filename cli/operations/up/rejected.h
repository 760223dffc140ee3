// SPDX-License-Identifier: Apache-2.0
/* Warns when a command takes a definition from the Compose file that a deployment has rejected. */
#ifndef ORLOP_CLI_OPERATIONS_UP_REJECTED_H
#define ORLOP_CLI_OPERATIONS_UP_REJECTED_H

#include "cli/client/client.h"

/* Warns if only rejected revisions define SERVICE as FILE does. Prints nothing if the history is unavailable. */
void rejected_warn_if_definition_failed(struct client *c, const Orlop__App *file,
                                        const char *service);

#endif
