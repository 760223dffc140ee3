// SPDX-License-Identifier: Apache-2.0
/* Verifies that `orlop join` produced a working cluster member. */
#ifndef ORLOP_CLI_CLIENT_JOIN_CHECK_H
#define ORLOP_CLI_CLIENT_JOIN_CHECK_H

#include "client.h"

/* Checks that a scheduler replicates the log, and votes if it should; or that a worker node reaches a scheduler at
 * its advertised address. Orlop must already be running. Prints errors and returns an exit code. */
must_use int join_check(struct cli *cli, const Orlop__JoinAnswer *admitted);
/* Then waits until the agent's probes have reached the other nodes, and warns if a link is not encrypted. */
must_use int join_check_node_connectivity(const struct cli *cli, const Orlop__JoinAnswer *admitted);

#endif
