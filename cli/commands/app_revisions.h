// SPDX-License-Identifier: Apache-2.0
/* `orlop app rollback`. A rollback fetches an older revision from the scheduler and applies
 * it as a new one. */
#ifndef ORLOP_CLI_COMMANDS_APP_REVISIONS_H
#define ORLOP_CLI_COMMANDS_APP_REVISIONS_H

#include "cli/core/cli.h"

int app_rollback(struct cli *cli, int argc, char **argv);

#endif
