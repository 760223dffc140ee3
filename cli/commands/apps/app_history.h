// SPDX-License-Identifier: Apache-2.0
/* `orlop app history` and `orlop app diff`. */
#ifndef ORLOP_CLI_COMMANDS_APPS_APP_HISTORY_H
#define ORLOP_CLI_COMMANDS_APPS_APP_HISTORY_H

#include "cli/core/cli.h"

int app_history(struct cli *cli, int argc, char **argv);
int app_diff(struct cli *cli, int argc, char **argv);

#endif
