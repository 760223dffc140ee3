// SPDX-License-Identifier: Apache-2.0
/* cli/verbs/node_placement.h - `orlop node placement`: spread or pack, and how much of a node may be reserved. */
#ifndef ORLOP_CLI_NODE_PLACEMENT_H
#define ORLOP_CLI_NODE_PLACEMENT_H

#include "api.pb-c.h"
#include "cli/cli.h"

int node_placement(struct cli *cli, int argc, char **argv);
/* A line on stderr, where reservations are not held to what the nodes have. P may be NULL. */
void node_placement_note(const Orlop__Placing *p);

#endif
