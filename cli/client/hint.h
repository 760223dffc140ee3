// SPDX-License-Identifier: Apache-2.0
/* The start of a suggested command, so that a user who pastes it reaches the same cluster and tenant. Main thread only. */
#ifndef ORLOP_CLI_CLIENT_HINT_H
#define ORLOP_CLI_CLIENT_HINT_H

#include "cli/core/cli.h"

void hint_set_target(const struct cli *cli); /* called by client_open() */
const char *hint_command(void);              /* such as "orlop --context prod --tenant acme" */

#endif
