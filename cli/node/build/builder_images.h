// SPDX-License-Identifier: Apache-2.0
/* How a builder gets base images: the client resolves the name, and the agent brings the image to the node. These return an
 * exit code, and print any error. */
#ifndef ORLOP_CLI_BUILD_BUILDER_IMAGES_H
#define ORLOP_CLI_BUILD_BUILDER_IMAGES_H

#include "cli/client/client.h"
#include "cli/core/cli.h"

/* Connects to RUN/build.sock. */
must_use int builder_images_connect(const struct paths *p, struct client **ret);
/* *RET, in A, is a valid digest. */
must_use int builder_images_resolve(const char *name, struct arena *a, const char **ret);
must_use int builder_images_fetch(struct client *agent, const char *name, const char *digest,
                                  struct arena *a, const Orlop__ImageInfo **ret);

#endif
