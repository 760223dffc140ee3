// SPDX-License-Identifier: Apache-2.0
/* cli/verbs/node_change.h - the verbs of `orlop node` that change what a node is for.
 *
 * Thread   one. All return an exit code.
 */
#ifndef ORLOP_CLI_NODE_CHANGE_H
#define ORLOP_CLI_NODE_CHANGE_H

#include "cli/cli.h"

int node_activate(struct cli *cli, int argc, char **argv);
int node_cordon(struct cli *cli, int argc, char **argv);
int node_drain(struct cli *cli, int argc, char **argv);
int node_demote(struct cli *cli, int argc, char **argv);
int node_rm(struct cli *cli, int argc, char **argv);
int node_rebalance(struct cli *cli, int argc, char **argv);

#endif
