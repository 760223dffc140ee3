// SPDX-License-Identifier: Apache-2.0
/* `orlop snapshot prune`: removes the snapshots that Orlop has taken of removed containers. */
#ifndef ORLOP_CLI_COMMANDS_DATA_SNAPSHOT_PRUNE_H
#define ORLOP_CLI_COMMANDS_DATA_SNAPSHOT_PRUNE_H

#include "cli/core/cli.h"

int snapshot_prune(struct cli *cli, int argc, char **argv);

#endif
