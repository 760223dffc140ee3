// SPDX-License-Identifier: Apache-2.0
/* `orlop app rollback`. */
#ifndef ORLOP_CLI_COMMANDS_DATA_APP_REVISIONS_H
#define ORLOP_CLI_COMMANDS_DATA_APP_REVISIONS_H

#include "cli/client/client.h"
#include "cli/core/args.h"

int app_rollback(struct cli *cli, int argc, char **argv);
/* Whether the first of NAMES is an app, and no service of the current one. Fails if that contradicts -p. 0 or an exit code. */
must_use int app_is_first_operand(struct cli *cli, struct client *c, const struct args *names,
                                  struct arena *a, bool *ret);
/* Whether the operand names a service of the current app. 0 or an exit code. */
must_use int app_is_current_service(struct cli *cli, struct client *c, const char *service,
                                    struct arena *a, bool *ret);

#endif
