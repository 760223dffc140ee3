// SPDX-License-Identifier: Apache-2.0
/* cli/up/attached.h - `up` with the containers attached: what they print, until they have ended, one of
 * them has, or ^C; then they are stopped.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_ATTACHED_H
#define ORLOP_CLI_ATTACHED_H

#include "cli/args.h"
#include "cli/screen/logview.h"

enum attached_end {
    ATTACHED_ALL,     /* that are shown have ended */
    ATTACHED_ANY,     /* one has: the others are stopped */
    ATTACHED_FAILURE, /* one has, with an error */
};

struct attached {
    const char *app;
    const struct strv *services; /* that were started */
    const struct strv *shown;    /* of those, whose output is */
    const struct strv *names;    /* and as people call its containers */
    enum attached_end end;
    bool stays; /* also when all have ended: they are watched, and a change starts them again */
    const struct strv *jobs; /* others wait for their end: done without an error they end nothing */
    const Orlop__AppStatusAnswer *before; /* the app before `up`; NULL: there was none */
    const char *code_from;                /* the service whose exit code is ours; NULL: none */
    const char *timeout;                  /* -t SECONDS; NULL: as the services say */
    struct logview how;
    int64_t since_unix_ns;
};

/* Returns an exit code. */
int attached_run(struct cli *cli, const struct usage *u, const struct attached *a);

#endif
