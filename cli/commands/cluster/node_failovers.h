// SPDX-License-Identifier: Apache-2.0
/* The failovers that a drain causes. The functions print errors and return an exit code. */
#ifndef ORLOP_CLI_COMMANDS_CLUSTER_NODE_FAILOVERS_H
#define ORLOP_CLI_COMMANDS_CLUSTER_NODE_FAILOVERS_H

#include "cli/client/client.h"

struct node_failovers {
    Orlop__StandbyStatus **standbys;
    size_t n;
};

/* Lists, in A, the services with a standby that run on NODE. Call before the drain begins. */
must_use int node_failovers_list_expected(struct client *c, const char *node, struct arena *a,
                                          struct node_failovers *ret);
/* Waits for those that are in progress: a node has no containers before its last writes are copied. */
must_use int node_failovers_wait(struct client *c, const struct node_failovers *f,
                                 uint32_t timeout_s);

#endif
