// SPDX-License-Identifier: Apache-2.0
/* Docker-style IDs for objects that Orlop identifies by name. */
#ifndef ORLOP_CLI_DOCKER_ID_H
#define ORLOP_CLI_DOCKER_ID_H

enum { DOCKER_ID_MAX = 65 };
/* Derives 64 hex digits from TEXT, such as a network name. Returns RET. */
char *docker_id_from_hash(const char *text, char ret[static DOCKER_ID_MAX]);
char *docker_endpoint_id(const char *task, const char *network, char ret[static DOCKER_ID_MAX]);
bool docker_may_be_id(const char *text); /* or an ID prefix */

#endif
