// SPDX-License-Identifier: Apache-2.0
/* cli/verbs/man.h - the pages of man(1), from the tables and texts that --help is made of. */
#ifndef ORLOP_CLI_MAN_H
#define ORLOP_CLI_MAN_H

#include "cli/cli.h"

/* Write orlop.1, orlop-up.1, orlop-volume-create.1, ... into DIR, which is made. An exit code. */
must_use int man_write(struct cli *cli, const char *dir);

#endif
