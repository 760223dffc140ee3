// SPDX-License-Identifier: Apache-2.0
/* `orlop node add` and `orlop node upgrade`, which set machines up through ssh. */
#ifndef ORLOP_CLI_COMMANDS_CLUSTER_NODE_SETUP_H
#define ORLOP_CLI_COMMANDS_CLUSTER_NODE_SETUP_H

#include "cli/core/cli.h"

enum { NODE_SETUP_TIMEOUT_S = 120 };

int node_add(struct cli *cli, int argc, char **argv);
int node_upgrade(struct cli *cli, int argc, char **argv);

#endif
