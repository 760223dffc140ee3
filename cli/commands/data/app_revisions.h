// SPDX-License-Identifier: Apache-2.0
/* `orlop app rollback`. */
#ifndef ORLOP_CLI_COMMANDS_DATA_APP_REVISIONS_H
#define ORLOP_CLI_COMMANDS_DATA_APP_REVISIONS_H

#include "cli/client/client.h"

int app_rollback(struct cli *cli, int argc, char **argv);
/* Whether the operand names a service of the current app. 0 or an exit code. */
must_use int app_is_current_service(struct cli *cli, struct client *c, const char *service,
                                    struct arena *a, bool *ret);

#endif
