// SPDX-License-Identifier: Apache-2.0
/* Parses the global options and runs the command that a command line names. */
#ifndef ORLOP_CLI_COMMANDS_DISPATCH_H
#define ORLOP_CLI_COMMANDS_DISPATCH_H

struct simulator;

/* Returns the exit code of the process. SIMULATOR is NULL except in orlop-sim. */
int cli_dispatch(int argc, char **argv, const struct simulator *simulator);

#endif
