// SPDX-License-Identifier: Apache-2.0
/* The multi-node options of `orlop dev`. */
#ifndef ORLOP_CLI_NODE_DEV_COMMAND_H
#define ORLOP_CLI_NODE_DEV_COMMAND_H

#include "cli/client/pools.h"
#include "cli/core/args.h"

enum { DEV_ONE_MACHINE = UINT32_MAX };

struct dev_cluster {
    uint32_t nodes; /* --nodes; DEV_ONE_MACHINE if not given */
    const char *kill, *revive;
    const char *as; /* internal: run as a daemon (dev_daemon.h) */
    struct pools_options pools;
};

/* 0 or EXIT_USAGE. */
must_use int dev_cluster_check_options(const struct dev_cluster *d, const struct usage *u,
                                       bool stop);
/* True if the options select a cluster, or one already exists. */
bool dev_cluster_selected(const struct cli *cli, const struct dev_cluster *d);
/* Starts, stops or changes the cluster as the options request. Returns an exit code. */
int dev_cluster_run(struct cli *cli, const struct dev_cluster *d, bool detach, bool stop);

#endif
