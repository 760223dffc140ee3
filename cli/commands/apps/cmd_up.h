// SPDX-License-Identifier: Apache-2.0
/* `orlop up` as a step of other commands. */
#ifndef ORLOP_CLI_COMMANDS_APPS_CMD_UP_H
#define ORLOP_CLI_COMMANDS_APPS_CMD_UP_H

#include <stdint.h>

#include "cli/core/cli.h"

/* Like `orlop -p APP up --wait`, but fails unless APP is a preview. Returns an exit code. */
must_use int up_deploy_preview(struct cli *cli, const char *app, bool builds, uint32_t timeout_s);

#endif
