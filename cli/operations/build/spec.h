// SPDX-License-Identifier: Apache-2.0
/* Converts a build to the BuildSpec that is sent to a builder, reading its local files. */
#ifndef ORLOP_CLI_OPERATIONS_BUILD_SPEC_H
#define ORLOP_CLI_OPERATIONS_BUILD_SPEC_H

#include "build.pb-c.h"
#include "cli/compose/compose.h"
#include "file_tree.h"

enum { BUILD_DOCKERFILE_MAX = 4 << 20 };

/* Scans the contexts into FILES. RET borrows from B and FILES. */
must_use int build_spec_from_compose(const struct compose_build *b, struct file_tree *files,
                                     Orlop__BuildSpec *ret, struct err *err);
/* The Dockerfile's path (mem_free). As in Docker, the default may also be in lower case. */
char *build_dockerfile_path(const struct compose_build *w);

#endif
