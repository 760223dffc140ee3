// SPDX-License-Identifier: Apache-2.0
/* The process that builds one image for a remote client. The agent starts it as `orlop build --as-builder STATE RUN`,
 * with the BuildNode of the request as its standard input, and a socket to the client as descriptor 3 (build.proto).
 * It exits, and with it Buildah, when that socket closes. */
#ifndef ORLOP_CLI_BUILD_BUILDER_H
#define ORLOP_CLI_BUILD_BUILDER_H

#include "cli/core/cli.h"

int builder_main(struct cli *cli, const char *state_dir, const char *run_dir);

#endif
