// SPDX-License-Identifier: Apache-2.0
/* What the cluster reports about a probed host. Functions that return an int print their errors and return an exit code. */
#ifndef ORLOP_CLI_OPERATIONS_HOSTS_MEMBERSHIP_H
#define ORLOP_CLI_OPERATIONS_HOSTS_MEMBERSHIP_H

#include "cli/client/client.h"
#include "host.h"

/* Fails unless the cluster has issued the host's certificate, and still lists it. */
must_use int membership_check_host_is_member(const Orlop__Cluster *cluster, const struct host *h);
must_use int membership_fetch_cluster(struct client *c, struct arena *a,
                                      const Orlop__Cluster **ret);
must_use int membership_fetch_nodes(struct client *c, struct arena *a,
                                    const Orlop__NodeListAnswer **ret);
/* NULL: there is no such node. */
const Orlop__NodeInfo *membership_find(const Orlop__NodeListAnswer *nodes, const char *name);
bool membership_is_ready(const Orlop__NodeInfo *n); /* N may be NULL */
/* Waits until NODE is ready and, unless VERSION is NULL, runs that release. */
must_use int membership_wait_node_ready(struct client *c, const char *node, const char *version,
                                        uint32_t timeout_s);
/* Stores the host's URL in CONTEXT, for upgrades and, if it is a scheduler of an SSH context, for failover. */
must_use int membership_save_host_in_context(const char *context, const struct host *h);

#endif
