// SPDX-License-Identifier: Apache-2.0
/* Reports the data that exists on one node only. */
#ifndef ORLOP_CLI_COMMANDS_CLUSTER_NODE_DATA_H
#define ORLOP_CLI_COMMANDS_CLUSTER_NODE_DATA_H

#include "cli/client/client.h"

/* Lists the volumes and snapshots that only NODE has, on standard error. ADVISE: also print how to
 * keep them. RET_ANY (may be NULL): the list is not empty. Returns an exit code. */
int node_data_report(struct client *c, const char *node, bool advise, bool *ret_any);

#endif
