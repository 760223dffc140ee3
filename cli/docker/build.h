// SPDX-License-Identifier: Apache-2.0
/* Converts a POST /build request to a Compose file for `orlop build`. The query first becomes a JSON object of build
 * options, keyed by parameter name. No I/O. */
#ifndef ORLOP_CLI_DOCKER_BUILD_H
#define ORLOP_CLI_DOCKER_BUILD_H

#include "proto/base/str.h"
#include "schema.h"

extern const struct schema docker_build_schema[];

/* Returns the validated options (a new reference), or NULL with ERR naming the parameter. QUERY alternates names and
 * values. LOGINS is `X-Registry-Config`, or NULL. NAME is used if no tag is given. */
json_t *docker_build_parse_options(const struct strv *query, json_t *logins, const char *name,
                                   struct err *err);

/* Generate the Compose file and a Docker config.json from the options. Free with mem_free. */
char *docker_build_compose_file(const json_t *wish, const char *context);
char *docker_build_auth_config(const json_t *wish);

#endif
