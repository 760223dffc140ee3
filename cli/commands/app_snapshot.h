// SPDX-License-Identifier: Apache-2.0
/* `orlop app rollback` with --snapshot, --backup, --undo or --accept. */
#ifndef ORLOP_CLI_COMMANDS_APP_SNAPSHOT_H
#define ORLOP_CLI_COMMANDS_APP_SNAPSHOT_H

#include "cli/client/client.h"

struct app_snapshot {
    const char *app; /* NULL: the current app, or else the snapshot's */
    char **services;
    size_t n_services;
    char *snapshot, *backup, *path; /* each may be NULL */
    bool binds, dry_run, undo, accept, detach;
    uint32_t timeout_s;
};

/* These two print their errors, and return an exit code. */
int app_snapshot_rollback(struct cli *cli, struct client *c, const struct app_snapshot *how);
/* Downloads APP from BACKUP, a number or "latest", into a temporary snapshot. Its name is allocated in A. */
must_use int app_snapshot_fetch(struct client *c, char *app, const char *backup, struct arena *a,
                                char **ret_name);
/* Removes a temporary snapshot. Nodes keep its files for as long as a rollback or clone needs them. */
void app_snapshot_drop(struct client *c, char *name);

#endif
