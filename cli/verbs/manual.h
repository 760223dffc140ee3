// SPDX-License-Identifier: Apache-2.0
/* cli/verbs/manual.h - the manual pages, from the tables that --help is made of. */
#ifndef ORLOP_CLI_MANUAL_H
#define ORLOP_CLI_MANUAL_H

#include "cli/cli.h"

/* Write orlop.1, orlop-up.1, orlop-volume-create.1, ... into DIR, which is made. An exit code. */
must_use int manual_write(struct cli *cli, const char *dir);

#endif
