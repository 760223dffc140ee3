// SPDX-License-Identifier: Apache-2.0
/* cli/docker/details.h - what `docker logs --details` puts before each line of a container.
 *
 * Role     the labels and variables that the options `labels` and `env` of its LogConfig name. They never change, so they
 *          are not stored with the lines.
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_CLI_DOCKER_DETAILS_H
#define ORLOP_CLI_DOCKER_DETAILS_H

#include "manifest.pb-c.h"

enum { DOCKER_DETAILS_MAX = 4096 };

/* "V=1,a=b ": by name, escaped as in a query, and a blank, also behind nothing. NULL: longer than DOCKER_DETAILS_MAX. */
char *docker_details(const Orlop__Service *s);

#endif
