// SPDX-License-Identifier: Apache-2.0
/* Checks that the images which CI builds for a source belong to the commit that is being deployed. */
#ifndef ORLOP_CLI_SOURCE_CI_IMAGES_H
#define ORLOP_CLI_SOURCE_CI_IMAGES_H

#include "cli/client/client.h"
#include "cli/compose/compose.h"
#include "cli/operations/build/reuse.h"

struct ci_images {
    struct client *client;
    struct compose_project *project;
    const char *commit;
    bool needs_label; /* only the commit's label counts as evidence */
    struct build_reuse
        *records; /* of the build contexts: those of earlier commits, and this one's */
};

/* Call after the images of APP were pulled, even if that has failed. Sets *RET_AWAITED if a service with `build` has no
 * image, or that of another commit. Prints errors and returns an exit code. */
must_use int ci_images_check(const struct ci_images *x, const Orlop__App *app, bool *ret_awaited);

/* For a source that allows old images. Returns whether the label of such an image names another commit. */
bool ci_images_warn_if_stale(const struct ci_images *x, const Orlop__App *app);

#endif
