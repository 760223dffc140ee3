// SPDX-License-Identifier: Apache-2.0
/* Exit codes of `orlop`. check/manual compares them with deploy/manual/reference/exit-codes.md. */
#ifndef ORLOP_CLI_CORE_EXIT_CODES_H
#define ORLOP_CLI_CORE_EXIT_CODES_H

enum exit_code {
    EXIT_OK = 0,
    EXIT_FAILED = 1,        /* the operation failed */
    EXIT_USAGE = 2,         /* the command line is wrong; `login`: 1, as with Docker */
    EXIT_MANIFEST = 3,      /* the Compose file, or an image that it names, is wrong */
    EXIT_NOT_RUNNING = 4,   /* the scheduler is unreachable */
    EXIT_NOT_FOUND = 5,     /* no such app, service, task, node, image, volume */
    EXIT_DEPLOYMENT = 6,    /* written, but it cannot become ready, or was replaced */
    EXIT_NOT_PERMITTED = 7, /* needs root */
    EXIT_WARNINGS = 8,      /* `status`: there are problems, but none is critical */
    EXIT_CRITICAL = 9,      /* `status`: there is a critical problem */
    EXIT_INTERRUPTED = 130, /* ^C */
};

#endif
