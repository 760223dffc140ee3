// SPDX-License-Identifier: Apache-2.0
/* cli/up/swap_follow.h - wait until a rollback, a clone or a move has swapped an app's files, and the app runs on them.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_SWAP_FOLLOW_H
#define ORLOP_CLI_SWAP_FOLLOW_H

#include "cli/link/client.h"

/* The swap that APP has now. UNDOES: its way back is what was asked for. TIMEOUT_S 0: as long as it takes. An exit code, as
 * deploy_follow's. */
must_use int swap_follow(struct client *c, char *app, bool undoes, uint32_t timeout_s);

#endif
