// SPDX-License-Identifier: Apache-2.0
/* What portable commands need from the node software on this host, other than its API. Implemented by
 * cli/node/local_node.c, or by cli/client_only.c in a build without that software. */
#ifndef ORLOP_CLI_CORE_LOCAL_NODE_H
#define ORLOP_CLI_CORE_LOCAL_NODE_H

#include "cli.h"

/* What to suggest when no context is selected and no local node runs. */
extern const char local_node_missing_hint[];

/* Replaces this process with PROGRAM from libexec. On failure, prints the error and returns an exit code. */
int local_node_exec(const char *program, char *const argv[]);

/* Whether P holds a cluster of `orlop dev --nodes`, or its remains. */
bool local_node_is_dev_cluster(const struct paths *p);

/* Adds the apps whose volumes `orlop migrate` has not finished copying. */
void local_node_migrating_apps(const struct paths *p, struct strv *apps);

uint64_t local_node_build_cache_bytes(const struct paths *p);
/* Returns 0, or an exit code after printing the error. */
must_use int local_node_prune_builds(const struct paths *p, uint64_t *ret_freed);

/* `orlop source --as-worker` (cli/node/source). Returns an exit code. */
int local_node_run_source_job(void);

#endif
