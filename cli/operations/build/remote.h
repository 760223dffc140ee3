// SPDX-License-Identifier: Apache-2.0
/* Builds an image on a node of the cluster. The client needs no privileges: it serves the builder's requests for files
 * and base images, and prints its output (cli/node/build/README.md). */
#ifndef ORLOP_CLI_OPERATIONS_BUILD_REMOTE_H
#define ORLOP_CLI_OPERATIONS_BUILD_REMOTE_H

#include "build_service.h"
#include "reuse.h"

/* Returns an exit code after printing any error. REUSE may be NULL. */
must_use int build_remote(struct client *c, const struct compose_build *b,
                          struct build_reuse *reuse, bool quiet, bool print_digest);

#endif
