// SPDX-License-Identifier: Apache-2.0
/* `orlop app rollback` with --snapshot, --undo or --accept. */
#ifndef ORLOP_CLI_COMMANDS_APP_SNAPSHOT_H
#define ORLOP_CLI_COMMANDS_APP_SNAPSHOT_H

#include "cli/core/cli.h"

struct app_snapshot {
    const char *app;      /* NULL: the current app, or else the snapshot's */
    const char *snapshot; /* NULL with undo or accept */
    bool undo, accept, detach;
    uint32_t timeout_s;
};

int app_snapshot_rollback(struct cli *cli, const struct app_snapshot *how); /* an exit code */

#endif
