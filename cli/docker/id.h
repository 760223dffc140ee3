// SPDX-License-Identifier: Apache-2.0
/* cli/docker/id.h - ids for what Orlop knows by its name alone. [any] Pure. */
#ifndef ORLOP_CLI_DOCKER_ID_H
#define ORLOP_CLI_DOCKER_ID_H

#include <stdbool.h>

enum { DOCKER_ID_MAX = 65 };
/* 64 hexadecimal digits that are made of TEXT: of a network's name, its id. Returns RET. */
char *docker_id_of(const char *text, char ret[static DOCKER_ID_MAX]);
char *docker_endpoint_id(const char *task, const char *network, char ret[static DOCKER_ID_MAX]);
bool docker_may_be_id(const char *text); /* or the beginning of one */

#endif
