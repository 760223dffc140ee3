// SPDX-License-Identifier: Apache-2.0
/* Builds the images of Compose services. Root on a node runs Buildah directly (local.h); every other client
 * builds on the cluster (remote.h). */
#ifndef ORLOP_CLI_OPERATIONS_BUILD_BUILD_SERVICE_H
#define ORLOP_CLI_OPERATIONS_BUILD_BUILD_SERVICE_H

#include "cli/client/client.h"
#include "cli/compose/compose.h"

/* Precedes the app's name, in the labels of a built image whose name may also be in a registry. */
#define BUILD_APP_LABEL "orlop.built-for="

/* Whether the image M was built under NAME while NAME, which has no '/', referred to an image from Docker Hub. */
bool build_shadows_hub(const Orlop__ImageInfo *m, const char *name);
/* Whether a Compose file built M under such a NAME, which nobody had pulled. */
bool build_may_shadow_hub(const Orlop__ImageInfo *m, const char *name);

struct build_options {
    bool quiet;
    bool no_cache, pull;     /* as the Compose keys */
    bool for_all_apps;       /* as with `build -t`: no label ties the names to the Compose file */
    const struct strv *args; /* "NAME=VALUE", or an environment variable's name; may be NULL */
    struct strv *done;       /* finished services and builds, which are skipped */
};

/* Builds the image of SERVICE. Returns 0, or an exit code after printing the error. */
must_use int build_service(struct cli *cli, struct client *c, struct compose_project *p,
                           const char *service, const struct build_options *o);
/* Builds without a Compose file, and also prints the image's digest. */
must_use int build_and_print_digest(struct cli *cli, struct client *c,
                                    const struct compose_build *b, const struct build_options *o);

#endif
