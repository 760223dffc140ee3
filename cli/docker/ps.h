// SPDX-License-Identifier: Apache-2.0
/* The ps(1) arguments of `docker top`. They select columns only; all processes are always listed. */
#ifndef ORLOP_CLI_DOCKER_PS_H
#define ORLOP_CLI_DOCKER_PS_H

#include <jansson.h>

#include "api.pb-c.h"
#include "proto/base/err.h"

/* ARGS is e.g. "-ef" (the default for ""), "aux" or "-o pid,comm". Returns the Docker API's titles and rows as a new
 * reference, or NULL with ERR naming the unsupported argument. */
json_t *docker_top_table(const Orlop__TaskUsage *u, const char *args, struct err *err);

#endif
