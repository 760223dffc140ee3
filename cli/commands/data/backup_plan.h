// SPDX-License-Identifier: Apache-2.0
/* Shows what a backup will save, with the sizes. */
#ifndef ORLOP_CLI_COMMANDS_DATA_BACKUP_PLAN_H
#define ORLOP_CLI_COMMANDS_DATA_BACKUP_PLAN_H

#include "cli/client/client.h"

/* Has the nodes measure their data, and prints the largest entries and the total. Returns an exit code. */
must_use int backup_plan_print(struct client *c, bool with_excluded);

#endif
