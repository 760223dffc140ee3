// SPDX-License-Identifier: Apache-2.0
/* cli/docker/ps.h - `docker top` with arguments of ps(1). They choose columns: the rows are always all processes of the
 * container. [any] */
#ifndef ORLOP_CLI_DOCKER_PS_H
#define ORLOP_CLI_DOCKER_PS_H

#include <jansson.h>

#include "api.pb-c.h"
#include "runtime/base/err.h"

/* ARGS: "-ef", "aux", "-o pid,comm"; "" is the first. Titles, and a list of texts for each process, as Docker's API has them: a
 * new reference. NULL: ERR says which of ARGS is not known. */
json_t *docker_ps(const Orlop__TaskUsage *u, const char *args, struct err *err);

#endif
