// SPDX-License-Identifier: Apache-2.0
/* The top-level text of `orlop --help`, `orlop help` and `man orlop`. The manual is compiled in (topics.cmake), and
 * is the only source for exit codes and environment variables. Options come from the tables of args.h, commands from
 * table.c. */
#ifndef ORLOP_CLI_COMMANDS_HELP_H
#define ORLOP_CLI_COMMANDS_HELP_H

#include <stdio.h>

#include "cli/core/cli.h"

struct help_topic {
    const char *name, *markdown;
    const char *section; /* its heading in the manual's index.md */
    bool reference;      /* listed after the guides of its section */
};

extern const struct help_topic help_topics[]; /* ends with a NULL name */
extern const char help_about[], help_examples[], help_compose[];

/* Also accepts the former name of a page. NULL if not found. */
const struct help_topic *help_topic(const char *name);
/* The heading of the command group that starts at V, an element of cli_commands; NULL if none starts there. */
const char *help_heading(const struct cli_command *v);

/* `orlop --help` */
void help_print(struct cli *cli, FILE *out);

#endif
