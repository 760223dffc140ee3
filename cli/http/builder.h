// SPDX-License-Identifier: Apache-2.0
/* cli/http/builder.h - a process with root's rights for each build, which a worker has not.
 *
 * Role     the worker hands one end of a new socket through the DOOR to orlop-socket, which starts a builder for it. That one
 *          unpacks the context into STATE/contexts, and runs `orlop build` there with a Compose file of the worker's wish.
 *
 *              worker -> builder   the wish's length (4 bytes), the wish (JSON), the context's tar, the end
 *              builder -> worker   what the build prints, a NUL, a number: BUILDER_FAILED, or how many bytes were freed
 *
 *          When the worker hangs up, the build is ended. A worker gains nothing by it: Orlop runs privileged containers for it.
 * Thread   one.
 */
#ifndef ORLOP_CLI_HTTP_BUILDER_H
#define ORLOP_CLI_HTTP_BUILDER_H

#include "runtime/base/err.h"
#include "runtime/base/paths.h"

enum { BUILDER_WISH_MAX = 1 << 20, BUILDER_FAILED = -1 };

/* The worker's side: a socket to a new builder, or a negative errno. */
must_use int builder_call(int door);

/* orlop-socket's side: the socket that has come through DOOR; -EPIPE: no more will. */
must_use int builder_accept(int door);
/* In a process that has that socket as descriptor 3. ORLOP: the path of that program. */
_Noreturn void builder_run(const struct paths *paths, char *orlop);
/* What builders that were killed have left. None may run. */
void builder_clean_up(const struct paths *paths);

#endif
