// SPDX-License-Identifier: Apache-2.0
/* cli/build/build.h - images of Dockerfiles, made by Buildah and put into the store of this machine.
 *
 * Role     STATE/build is Buildah's place: its cache, and a folder for each build that runs. Base images are neither
 *          pulled by it nor copied for it; only new layers come out.
 * Thread   one.
 */
#ifndef ORLOP_CLI_BUILD_BUILD_H
#define ORLOP_CLI_BUILD_BUILD_H

#include <stdbool.h>

#include "cli/compose/compose.h"
#include "cli/link/client.h"

struct build_options {
    bool quiet;
    bool no_cache, pull;     /* as if the Compose file said so */
    const struct strv *args; /* "NAME=VALUE", or a name of our environment; NULL: none */
    struct strv *done;       /* services that have been built: not again */
};

/* The image of SERVICE of P. 0 or an exit code, the reason printed. */
must_use int build_service(struct cli *cli, struct client *c, struct compose_project *p,
                           const char *service, const struct build_options *o);
/* The same without a Compose file: also says the image's digest. */
must_use int build_with(struct cli *cli, struct client *c, const struct compose_build *b,
                        const struct build_options *o);

#endif
