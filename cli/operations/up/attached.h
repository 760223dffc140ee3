// SPDX-License-Identifier: Apache-2.0
/* Attached `up`: shows container output until the end condition or Ctrl-C, then stops the containers. */
#ifndef ORLOP_CLI_OPERATIONS_UP_ATTACHED_H
#define ORLOP_CLI_OPERATIONS_UP_ATTACHED_H

#include "cli/core/args.h"
#include "cli/output/logview.h"

enum attached_end {
    ATTACHED_ALL,     /* all attached containers have exited */
    ATTACHED_ANY,     /* any container has exited */
    ATTACHED_FAILURE, /* any container has failed */
};

struct attached {
    const char *app;
    const struct strv *services; /* that were started */
    const struct strv *shown;    /* services whose output is shown */
    const struct strv *names;    /* their container names */
    enum attached_end end;
    bool stays;              /* watch mode: continue after all have exited */
    const struct strv *jobs; /* one-shot dependencies, whose success does not end `up` */
    const Orlop__AppStatusAnswer *before; /* the app before `up`; NULL: there was none */
    const char *code_from;                /* --exit-code-from; may be NULL */
    const char *timeout;                  /* -t SECONDS; NULL: stop_grace_period */
    struct logview how;
    int64_t since_unix_ns;
    void (*before_stop)(void *ctx);
    void *ctx;
};

/* Returns an exit code. */
int attached_run(struct cli *cli, const struct usage *u, const struct attached *a);

#endif
