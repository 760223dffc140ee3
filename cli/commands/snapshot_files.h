// SPDX-License-Identifier: Apache-2.0
/* `orlop snapshot export`, `import` and `copy`. */
#ifndef ORLOP_CLI_COMMANDS_SNAPSHOT_FILES_H
#define ORLOP_CLI_COMMANDS_SNAPSHOT_FILES_H

#include "cli/core/cli.h"

int snapshot_export(struct cli *cli, int argc, char **argv);
int snapshot_import(struct cli *cli, int argc, char **argv);
int snapshot_copy(struct cli *cli, int argc, char **argv);

#endif
