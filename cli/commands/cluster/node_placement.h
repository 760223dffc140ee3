// SPDX-License-Identifier: Apache-2.0
/* `orlop node placement`: the placement strategy (spread or pack) and the overcommit limits. */
#ifndef ORLOP_CLI_COMMANDS_CLUSTER_NODE_PLACEMENT_H
#define ORLOP_CLI_COMMANDS_CLUSTER_NODE_PLACEMENT_H

#include "api.pb-c.h"
#include "cli/core/cli.h"

int node_placement(struct cli *cli, int argc, char **argv);
/* Prints a note to stderr if a reservation limit is not 100%. P may be NULL. */
void node_placement_print_limits(const Orlop__Placing *p);

#endif
