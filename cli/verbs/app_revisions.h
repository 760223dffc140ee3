// SPDX-License-Identifier: Apache-2.0
/* cli/verbs/app_revisions.h - `orlop app history` and `orlop app rollback`.
 *
 * Role     older revisions come from the scheduler as they were applied, and go back as a new one.
 * Thread   one.
 */
#ifndef ORLOP_CLI_APP_REVISIONS_H
#define ORLOP_CLI_APP_REVISIONS_H

#include "cli/cli.h"

int app_history(struct cli *cli, int argc, char **argv);
int app_rollback(struct cli *cli, int argc, char **argv);

#endif
