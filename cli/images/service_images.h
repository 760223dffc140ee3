// SPDX-License-Identifier: Apache-2.0
/* The commands `orlop compose pull` and `push`, which take services instead of images. */
#ifndef ORLOP_CLI_SERVICE_IMAGES_H
#define ORLOP_CLI_SERVICE_IMAGES_H

#include "cli/core/cli.h"

int service_images_pull(struct cli *cli, int argc, char **argv);
int service_images_push(struct cli *cli, int argc, char **argv);

#endif
