// SPDX-License-Identifier: Apache-2.0
/* cli/docker/build.h - what POST /build is asked for, as a Compose file that `orlop build` takes.
 *
 * Role     the query becomes a wish, an object whose members are called as its parameters are; the wish becomes the file.
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_CLI_DOCKER_BUILD_H
#define ORLOP_CLI_DOCKER_BUILD_H

#include "runtime/base/str.h"
#include "shape.h"

extern const struct shape docker_build_shape[];

/* QUERY: each parameter's name, then its value. LOGINS: `X-Registry-Config`, or NULL. NAME is the image's where it has no tag.
 * A new reference, as the shape has read it; NULL: ERR names the parameter. */
json_t *docker_build_wish(const struct strv *query, json_t *logins, const char *name,
                          struct err *err);

/* Of WISH, for mem_free: the Compose file, and a config.json of Docker's. */
char *docker_build_file(const json_t *wish, const char *context);
char *docker_build_logins(const json_t *wish);

#endif
