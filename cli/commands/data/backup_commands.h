// SPDX-License-Identifier: Apache-2.0
/* The subcommands of `orlop backup` that have their own files. */
#ifndef ORLOP_CLI_COMMANDS_DATA_BACKUP_COMMANDS_H
#define ORLOP_CLI_COMMANDS_DATA_BACKUP_COMMANDS_H

#include "cli/core/cli.h"

int backup_state(struct cli *cli, int argc, char **argv);

#endif
