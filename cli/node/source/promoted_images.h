// SPDX-License-Identifier: Apache-2.0
/* Gives the services of a promoted commit the images that the other app has accepted. The functions print to stderr. */
#ifndef ORLOP_CLI_SOURCE_PROMOTED_IMAGES_H
#define ORLOP_CLI_SOURCE_PROMOTED_IMAGES_H

#include "cli/compose/compose.h"
#include "source.pb-c.h"

/* APP then borrows from PROMOTION. An image without `build` that the other app lacks stays unpinned. Returns an exit code. */
must_use int promoted_images_pin(const Orlop__Promotion *promotion, const struct compose_project *p,
                                 Orlop__App *app);
/* Prints a line for each service of APP whose image differs from that in BEFORE, which may be NULL. */
void promoted_images_print_changes(const Orlop__App *before, const Orlop__App *app);

#endif
