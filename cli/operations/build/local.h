// SPDX-License-Identifier: Apache-2.0
/* Builds images from Dockerfiles with Buildah and imports them into this node's store. STATE/build holds Buildah's
 * cache and a directory per running build. Buildah neither pulls nor copies base images, and exports only new
 * layers. Implemented by cli/node/build/build.c, or by cli/client_only.c. Single-threaded. */
#ifndef ORLOP_CLI_OPERATIONS_BUILD_LOCAL_H
#define ORLOP_CLI_OPERATIONS_BUILD_LOCAL_H

#include "cli/client/client.h"
#include "cli/compose/compose.h"

/* Whether this process can run Buildah: it is root, and not a client-only program. */
bool build_local_possible(void);
/* Returns 0, or an exit code after printing the error. */
must_use int build_local(struct cli *cli, struct client *c, const struct compose_build *what,
                         bool quiet, bool print_digest);

/* Runs one of a build's helper processes, `orlop build --as-ROLE ...`, and returns its exit code. -1: ARGV is none. */
int build_helper_main(struct cli *cli, int argc, char **argv);

#endif
