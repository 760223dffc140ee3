// SPDX-License-Identifier: Apache-2.0
/* Shell completion. Candidates come from the tables behind --help, and from the names of existing objects. */
#ifndef ORLOP_CLI_COMMANDS_COMPLETE_H
#define ORLOP_CLI_COMMANDS_COMPLETE_H

#include "cli/core/cli.h"

struct completions {
    struct strv list; /* "word" or "word\tdescription" */
    bool files;       /* also complete file names */
};

/* WORDS are the arguments after `orlop`; the last is incomplete. Failed lookups are silently omitted. */
void complete(struct cli *cli, int n, const char **words, struct completions *ret);

/* Adds the candidates for WHAT, a placeholder of a usage line: "SERVICE|CONTAINER", "table|json", "FILE". */
void complete_names(struct cli *cli, const char *what, struct completions *ret);

#endif
