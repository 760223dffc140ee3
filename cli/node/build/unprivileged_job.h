// SPDX-License-Identifier: Apache-2.0
/* The part of a build without root that runs in the user namespace: `orlop build --as-unprivileged DIRECTORY`. It reads the
 * client's frames from its standard input. Everything else it requests from unprivileged.c, on descriptor 3
 * (SOCK_SEQPACKET), and each request gets a response. */
#ifndef ORLOP_CLI_BUILD_UNPRIVILEGED_JOB_H
#define ORLOP_CLI_BUILD_UNPRIVILEGED_JOB_H

#include "cli/core/cli.h"
#include "cli/images/image_import.h"

#define UNPRIVILEGED_JOB_FLAG "--as-unprivileged"

enum unprivileged_request_kind {
    UNPRIVILEGED_WANT,       /* with a file of the hashes that the client is asked for */
    UNPRIVILEGED_BASE_IMAGE, /* `text` is its name */
    UNPRIVILEGED_IMPORT,     /* with a pipe that has the archive; `text` is the image's name */
    UNPRIVILEGED_ERROR,      /* `text` was printed */
    UNPRIVILEGED_NO_SPACE,   /* the build has failed at its disk limit */
};

struct unprivileged_request {
    uint32_t kind;
    char text[1024];
};

struct unprivileged_response {
    int exit_code; /* an error is already printed */
    char digest[IMPORT_DIGEST_MAX];
};

/* DIRECTORY is its state directory, and has the run directory. Returns an exit code. */
int unprivileged_job_main(struct cli *cli, const char *directory);

#endif
