// SPDX-License-Identifier: Apache-2.0
/* Waits until a snapshot rollback, clone or move has replaced an app's data and the app is running. */
#ifndef ORLOP_CLI_OPERATIONS_UP_SWAP_FOLLOW_H
#define ORLOP_CLI_OPERATIONS_UP_SWAP_FOLLOW_H

#include "cli/client/client.h"

/* UNDOES: the user requested an undo. TIMEOUT_S 0: no limit. Exit codes as for deploy_follow. */
must_use int swap_follow(struct client *c, char *app, bool undoes, uint32_t timeout_s);

#endif
