// SPDX-License-Identifier: Apache-2.0
/* A simulated node of the development cluster: network, mount, pid, IPC and UTS namespaces. Killing its pid 1 acts
 * as a power failure. Each node has its own RUN, STATE and boot ID; cgroup names derive from RUN
 * (proto/base/paths.h). */
#ifndef ORLOP_CLI_NODE_DEV_MACHINE_H
#define ORLOP_CLI_NODE_DEV_MACHINE_H

#include <sys/types.h>

#include "cli/core/cli.h"

enum {
    MACHINES_MAX = 64,      /* the bits of a mask in ports.c */
    MACHINES_SCHEDULERS = 3 /* the first ones */
};

struct machine {
    unsigned number; /* from 1 */
    char name[16];   /* "node1": its host name */
    char address[16];
    struct paths paths; /* below the cluster's paths */
};

/* Describes node NUMBER of the cluster at WHOLE. Returns 0 or an exit code. */
must_use int machine_describe_by_number(const struct paths *whole, unsigned number,
                                        struct machine *ret);

/* The host pid of the node's init; 0 if it is powered off. */
pid_t machine_get_init_pid(const struct machine *m);
/* Creates the node and attaches it to LAN's bridge, without starting Orlop. Returns 0 or an exit code. */
must_use int machine_on(const struct machine *m, pid_t lan);
/* Kills the node and waits; its disk state remains. Returns 0 or an exit code. */
must_use int machine_off(const struct machine *m);

/* Calls RUN in a child process inside the node, discarding stdout, and returns its exit code. Do not call after
 * opening a client: nng does not survive a fork. */
must_use int machine_run(const struct machine *m, int (*run)(struct cli *cli, void *ctx),
                         void *ctx);

/* Entry point of a node's pid 1. Returns an exit code. */
int machine_main(const struct paths *p);

#endif
