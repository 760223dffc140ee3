// SPDX-License-Identifier: Apache-2.0
/* Checks that the images which CI builds for a source belong to the commit that is being deployed. */
#ifndef ORLOP_CLI_SOURCE_CI_IMAGES_H
#define ORLOP_CLI_SOURCE_CI_IMAGES_H

#include "cli/client/client.h"
#include "cli/compose/compose.h"

/* Call after the images of APP were pulled, even if that has failed. Sets *RET_AWAITED if a service with `build` has no
 * image, or that of another commit. Prints errors and returns an exit code. */
must_use int ci_images_check(struct client *c, struct compose_project *p, const Orlop__App *app,
                             const char *commit, bool *ret_awaited);
/* For a source that does not wait. Returns whether the label of such an image names another commit. */
bool ci_images_warn_if_stale(struct client *c, struct compose_project *p, const Orlop__App *app,
                             const char *commit);

#endif
