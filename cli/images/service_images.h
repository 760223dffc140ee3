// SPDX-License-Identifier: Apache-2.0
/* cli/images/service_images.h - pull and push as Docker Compose has them: of services, not of images.
 *
 * Thread   one. Verbs: cli.h.
 */
#ifndef ORLOP_CLI_SERVICE_IMAGES_H
#define ORLOP_CLI_SERVICE_IMAGES_H

#include "cli/cli.h"

int service_images_pull(struct cli *cli, int argc, char **argv);
int service_images_push(struct cli *cli, int argc, char **argv);

#endif
