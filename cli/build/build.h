// SPDX-License-Identifier: Apache-2.0
/* Builds images from Dockerfiles with Buildah and imports them into this node's store. STATE/build holds Buildah's
 * cache and a directory per running build. Buildah neither pulls nor copies base images, and exports only new
 * layers. Single-threaded. */
#ifndef ORLOP_CLI_BUILD_BUILD_H
#define ORLOP_CLI_BUILD_BUILD_H

#include <stdbool.h>

#include "cli/client/client.h"
#include "cli/compose/compose.h"

struct build_options {
    bool quiet;
    bool no_cache, pull;     /* as the Compose keys */
    const struct strv *args; /* "NAME=VALUE", or an environment variable's name; may be NULL */
    struct strv *done;       /* services already built, which are skipped */
};

/* Builds the image of SERVICE. Returns 0, or an exit code after printing the error. */
must_use int build_service(struct cli *cli, struct client *c, struct compose_project *p,
                           const char *service, const struct build_options *o);
/* Builds without a Compose file, and also prints the image's digest. */
must_use int build_with(struct cli *cli, struct client *c, const struct compose_build *b,
                        const struct build_options *o);

#endif
