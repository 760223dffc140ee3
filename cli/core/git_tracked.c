// SPDX-License-Identifier: Apache-2.0
#include "git_tracked.h"

#include <libgen.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/platform/program.h"

enum { GIT_TIMEOUT_MS = 30000 };

/* A tracked link can lead to a file that is not. */
bool git_is_tracked(const char *path) {
    char git[PROGRAM_PATH_MAX], output[64];
    auto_free char *real = realpath(path, NULL);
    auto_free char *directory = real ? mem_strdup(real) : NULL;
    if (!directory || program_in_path("git", git) < 0) return false;

    const char *const argv[] = {"git",      "--literal-pathspecs", "-C", dirname(directory),
                                "ls-files", "--error-unmatch",     "--", real,
                                NULL};
    return program_run(git, argv, "", GIT_TIMEOUT_MS, output, sizeof output) == 0;
}
