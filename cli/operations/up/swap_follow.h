// SPDX-License-Identifier: Apache-2.0
/* Waits until a snapshot rollback, clone, move or failover has replaced an app's data and the app is running. */
#ifndef ORLOP_CLI_OPERATIONS_UP_SWAP_FOLLOW_H
#define ORLOP_CLI_OPERATIONS_UP_SWAP_FOLLOW_H

#include "cli/client/client.h"
#include "snapshot.pb-c.h"

/* The app's current or latest operation, in A; NULL if there is none. Returns an exit code. */
must_use int swap_fetch_latest(struct client *c, const char *app, struct arena *a,
                               const Orlop__Swap **ret);
/* TIMEOUT_S 0: no limit. Exit codes as for deploy_follow. */
must_use int swap_follow(struct client *c, const char *app, uint32_t timeout_s);
/* The same for a restore or, with UNDOES, its undo. BEFORE: the revision that it replaces, or NULL. */
must_use int swap_follow_restore(struct client *c, const char *app, const Orlop__App *before,
                                 bool undoes, uint32_t timeout_s);

#endif
