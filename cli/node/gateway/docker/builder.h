// SPDX-License-Identifier: Apache-2.0
/* The builder: a root process that runs one build for the unprivileged worker. The worker passes a new socket over
 * DOOR, its control socket, to orlop-socket, which starts the builder. The builder unpacks the context into
 * STATE/contexts and runs `orlop build` on a generated Compose file.
 * worker -> builder: length of the options (4 bytes), options (JSON), context tar, EOF
 * builder -> worker: build output, NUL, then BUILDER_FAILED or the number of bytes freed
 * The build is cancelled when the worker disconnects. The worker gains no privilege: it can already start privileged
 * containers. */
#ifndef ORLOP_CLI_GATEWAY_DOCKER_BUILDER_H
#define ORLOP_CLI_GATEWAY_DOCKER_BUILDER_H

#include "proto/base/err.h"
#include "proto/base/paths.h"

enum { BUILDER_OPTIONS_MAX = 1 << 20, BUILDER_FAILED = -1 };

/* The worker's side: a socket to a new builder, or a negative errno. */
must_use int builder_connect(int door);

/* orlop-socket's side: receives a socket from DOOR. -EPIPE: DOOR is closed. */
must_use int builder_accept(int door);
/* Runs the builder with that socket as descriptor 3. ORLOP is the executable's path. */
[[noreturn]] void builder_run(const struct paths *paths, char *orlop);
/* Removes the files of killed builders. No builder may be running. */
void builder_remove_contexts(const struct paths *paths);

#endif
