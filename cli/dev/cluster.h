// SPDX-License-Identifier: Apache-2.0
/* cli/dev/cluster.h - `orlop dev --nodes N`: a cluster to try things out, on one machine.
 *
 * Role     machines made of namespaces (machine.h), what is between them (lan.h), and the commands
 *          that a person would type on them to make a cluster. Its state goes with it.
 * Thread   one. All functions: 0 or an exit code, the reason printed.
 */
#ifndef ORLOP_CLI_DEV_CLUSTER_H
#define ORLOP_CLI_DEV_CLUSTER_H

#include "cli/link/pools.h"
#include "machine.h"

/* There is one in RUN and STATE, or what is left of one. */
bool cluster_is_there(const struct paths *p);

/* Until all N machines are joined. SIGNALS is readable once it shall be given up. */
must_use int cluster_start(struct cli *cli, unsigned n, const struct pools_wish *pools,
                           int signals);
/* All of it, whatever has been killed before. */
must_use int cluster_stop(const struct paths *p);

/* A power cut of NODE, and power again. */
must_use int cluster_kill(const struct paths *p, const char *node);
must_use int cluster_revive(const struct paths *p, const char *node);

#endif
