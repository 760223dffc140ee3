// SPDX-License-Identifier: Apache-2.0
/* cli/verbs/app_snapshot.h - `orlop app rollback` with --snapshot, --undo or --accept.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_APP_SNAPSHOT_H
#define ORLOP_CLI_APP_SNAPSHOT_H

#include "cli/cli.h"

struct app_snapshot {
    const char *app;      /* NULL: the one at hand, else the snapshot's */
    const char *snapshot; /* NULL: one of the next two */
    bool undo, accept, detach;
    uint32_t timeout_s;
};

int app_snapshot_rollback(struct cli *cli, const struct app_snapshot *how); /* an exit code */

#endif
