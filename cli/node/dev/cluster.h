// SPDX-License-Identifier: Apache-2.0
/* `orlop dev --nodes N`: a disposable cluster on one host. Creates simulated nodes (machine.h) and their network
 * (lan.h), and joins them with the ordinary commands. Functions return 0, or an exit code after printing the error. */
#ifndef ORLOP_CLI_NODE_DEV_CLUSTER_H
#define ORLOP_CLI_NODE_DEV_CLUSTER_H

#include "cli/client/pools.h"
#include "machine.h"

/* True if RUN and STATE hold a cluster or its remains. */
bool dev_cluster_exists(const struct paths *p);

/* Blocks until all N nodes have joined. Aborts when SIGNALS becomes readable. */
must_use int cluster_start(struct cli *cli, unsigned n, const struct pools_options *pools,
                           int signals);
/* Removes the whole cluster, even if parts of it were killed. */
must_use int cluster_stop_and_remove(const struct paths *p);

/* Simulate a power failure of NODE, and power it on again. */
must_use int cluster_power_off_node(const struct paths *p, const char *node);
must_use int cluster_restart_node(const struct paths *p, const char *node);

#endif
