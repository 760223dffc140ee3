// SPDX-License-Identifier: Apache-2.0
/* Verifies that `orlop join` produced a working cluster member. */
#ifndef ORLOP_CLI_CLIENT_JOIN_CHECK_H
#define ORLOP_CLI_CLIENT_JOIN_CHECK_H

#include "client.h"

/* A scheduler must replicate the log, and vote if a vote is due. A plain node must reach a scheduler at its advertised
 * address. Orlop runs here already. 0, or an exit code with the reason printed. */
must_use int join_check(struct cli *cli, const Orlop__JoinAnswer *admitted);

#endif
