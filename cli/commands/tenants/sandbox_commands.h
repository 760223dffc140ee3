// SPDX-License-Identifier: Apache-2.0
/* Shared by `orlop sandbox` and `orlop sandbox template`. */
#ifndef ORLOP_CLI_COMMANDS_TENANTS_SANDBOX_COMMANDS_H
#define ORLOP_CLI_COMMANDS_TENANTS_SANDBOX_COMMANDS_H

#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "sandbox.pb-c.h"

int cmd_sandbox_template(struct cli *cli, int argc, char **argv);

#endif
