// SPDX-License-Identifier: Apache-2.0
/* cli/verbs/complete.h - what may come next on a command line.
 *
 * Role     walks the tables that --help is made of; asks for names of services, apps, containers and others.
 * Thread   one.
 */
#ifndef ORLOP_CLI_COMPLETE_H
#define ORLOP_CLI_COMPLETE_H

#include "cli/cli.h"

struct complete_found {
    struct strv list; /* "word", or "word\twhat it is" */
    bool files;       /* and names of files */
};

/* WORDS: those behind `orlop`; the last one is being typed. Whatever cannot be found out is not there. */
void complete(struct cli *cli, int n, char **words, struct complete_found *ret);

/* complete_names.c: what WHAT stands for in a usage line: "SERVICE|CONTAINER", "table|json", "FILE". */
void complete_names(struct cli *cli, const char *what, struct complete_found *ret);

#endif
