// SPDX-License-Identifier: Apache-2.0
#ifndef ORLOP_CLI_COMMANDS_APPS_APP_RM_H
#define ORLOP_CLI_COMMANDS_APPS_APP_RM_H

#include "cli/core/cli.h"

int app_rm(struct cli *cli, int argc, char **argv);

#endif
