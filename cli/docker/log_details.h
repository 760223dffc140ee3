// SPDX-License-Identifier: Apache-2.0
/* The line prefix of `docker logs --details`: the labels and variables selected by the log options `labels` and
 * `env`. They never change, so they are not stored with each line. */
#ifndef ORLOP_CLI_DOCKER_LOG_DETAILS_H
#define ORLOP_CLI_DOCKER_LOG_DETAILS_H

#include "manifest.pb-c.h"

enum { DOCKER_DETAILS_MAX = 4096 };

/* Returns "V=1,a=b ": sorted, URL-encoded, always with a trailing space. NULL if over DOCKER_DETAILS_MAX. */
char *docker_log_details(const Orlop__Service *s);

#endif
