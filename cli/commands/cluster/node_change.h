// SPDX-License-Identifier: Apache-2.0
/* The `orlop node` subcommands that change a node's role, availability or workload. All return an exit code. */
#ifndef ORLOP_CLI_COMMANDS_CLUSTER_NODE_CHANGE_H
#define ORLOP_CLI_COMMANDS_CLUSTER_NODE_CHANGE_H

#include "cli/core/cli.h"

int node_activate(struct cli *cli, int argc, char **argv);
int node_cordon(struct cli *cli, int argc, char **argv);
int node_drain(struct cli *cli, int argc, char **argv);
int node_demote(struct cli *cli, int argc, char **argv);
int node_rm(struct cli *cli, int argc, char **argv);
int node_rebalance(struct cli *cli, int argc, char **argv);

#endif
