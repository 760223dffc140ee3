// SPDX-License-Identifier: Apache-2.0
/* cli/verbs/help.h - what `orlop --help`, `orlop help` and `man orlop` say of Orlop as a whole.
 *
 * Role     the pages of deploy/manual are built in (topics.cmake), so that they are wherever `orlop` is. Exit codes and
 *          variables are said by their pages alone; options by the tables of args.h, verbs by table.c.
 * Thread   one.
 */
#ifndef ORLOP_CLI_HELP_H
#define ORLOP_CLI_HELP_H

#include <stdbool.h>
#include <stdio.h>

#include "cli/cli.h"

struct help_topic {
    const char *name, *markdown;
    bool reference; /* to look things up in; those come last */
};

extern const struct help_topic help_topics[]; /* ends with a NULL name */
extern const char help_about[], help_examples[], help_compose[];

const struct help_topic *help_topic(const char *name); /* NULL: there is none */
/* Of the group of verbs that begins with V, one of cli_verbs; NULL: none does. */
const char *help_heading(const struct verb *v);

/* `orlop --help` */
void help_print(struct cli *cli, FILE *out);

#endif
