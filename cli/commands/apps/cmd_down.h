// SPDX-License-Identifier: Apache-2.0
#ifndef ORLOP_CLI_COMMANDS_APPS_CMD_DOWN_H
#define ORLOP_CLI_COMMANDS_APPS_CMD_DOWN_H

#include "cli/client/client.h"

/* As `down -v --rmi local`, and also removes the volumes that only earlier revisions had. *RET_FOUND: there was something to
 * remove. WAIT_S 0: no limit. 0 or an exit code. */
must_use int down_remove_with_all_volumes(struct cli *cli, struct client *c, char *app,
                                          uint32_t wait_s, bool *ret_found);

#endif
