// SPDX-License-Identifier: Apache-2.0
/* Generates the man pages from the same tables and text as --help. */
#ifndef ORLOP_CLI_COMMANDS_MAN_H
#define ORLOP_CLI_COMMANDS_MAN_H

#include "cli/core/cli.h"

/* Creates DIR and writes orlop.1, orlop-up.1, orlop-volume-create.1, ... into it. Returns an exit code. */
must_use int man_write(struct cli *cli, const char *dir);

#endif
