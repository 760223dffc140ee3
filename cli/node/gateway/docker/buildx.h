// SPDX-License-Identifier: Apache-2.0
/* Detects buildx's implicit builder. buildx hides the error of /grpc, and falls back to BuildKit in a container, which
 * does not store the built image: the old one would stay in use. It does print errors about that container.
 * Builders from `docker buildx create` behave as they do with Docker, and are allowed. */
#ifndef ORLOP_CLI_GATEWAY_DOCKER_BUILDX_H
#define ORLOP_CLI_GATEWAY_DOCKER_BUILDX_H

#include "cli/node/gateway/server/call.h"

/* BODY is the request that creates container NAME, or NULL for the inspect request that precedes it. */
bool buildx_is_default_builder(const char *name, const json_t *body);
void buildx_refuse(struct call *c);

#endif
