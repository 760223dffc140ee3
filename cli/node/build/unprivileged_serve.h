// SPDX-License-Identifier: Apache-2.0
/* Serves the requests of a build without root, and stops it when it must end early. */
#ifndef ORLOP_CLI_BUILD_UNPRIVILEGED_SERVE_H
#define ORLOP_CLI_BUILD_UNPRIVILEGED_SERVE_H

#include "unprivileged.h"

/* Shows the images that the app's earlier builds have used, on which its cache depends. */
must_use int unprivileged_show_earlier_images(struct unprivileged_build *b, struct err *err);
void unprivileged_remember_images(const struct unprivileged_build *b);

/* Returns when all processes of the build have closed CONTROL. */
void unprivileged_serve(struct unprivileged_build *b, int control);

#endif
