// SPDX-License-Identifier: Apache-2.0
/* Files in Git LFS, and submodules that could not be fetched, are left out of the checkout. They reject a commit only if the
 * app uses them. */
#ifndef ORLOP_CLI_SOURCE_UNAVAILABLE_H
#define ORLOP_CLI_SOURCE_UNAVAILABLE_H

#include "cli/compose/compose.h"

/* The paths are relative to the repository. */
struct unavailable {
    struct strv lfs_files, submodules;
    const char *submodule_error;
    bool submodule_may_return; /* that error may pass */
};

/* These print an error for the first path that is used, and return an exit code. *RET_TEMPORARY: a later attempt may succeed. */

/* After the Compose files have failed to load. */
must_use int unavailable_check_errors(const struct unavailable *u, bool *ret_temporary);
/* Checks APP's bind mounts, and with BUILDS its build contexts. */
must_use int unavailable_check_app(const struct unavailable *u, struct compose_project *p,
                                   const Orlop__App *app, bool builds, bool *ret_temporary);

#endif
