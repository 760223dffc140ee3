// SPDX-License-Identifier: Apache-2.0
/* Warns when the Compose file differs from the deployed app, since `restart` does not apply changes. */
#ifndef ORLOP_CLI_OPERATIONS_UP_FILE_CHANGED_H
#define ORLOP_CLI_OPERATIONS_UP_FILE_CHANGED_H

#include "cli/core/args.h"

/* Lists on stderr those of NAMES (empty: all) that `up` would recreate. Silent if the Compose file is missing or
 * invalid. */
void file_changed_warn(struct cli *cli, const struct args *names);

#endif
