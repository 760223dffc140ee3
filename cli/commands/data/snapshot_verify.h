// SPDX-License-Identifier: Apache-2.0
/* `orlop snapshot verify` and `orlop backup verify`. */
#ifndef ORLOP_CLI_COMMANDS_DATA_SNAPSHOT_VERIFY_H
#define ORLOP_CLI_COMMANDS_DATA_SNAPSHOT_VERIFY_H

#include "cli/core/cli.h"

int snapshot_verify(struct cli *cli, int argc, char **argv);
int backup_verify(struct cli *cli, int argc, char **argv);

#endif
