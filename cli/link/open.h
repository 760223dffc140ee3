// SPDX-License-Identifier: Apache-2.0
/* cli/link/open.h - a client of the scheduler that the command line means: this machine's, or a context's.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_LINK_OPEN_H
#define ORLOP_CLI_LINK_OPEN_H

#include "client.h"

/* Connect to RUN/api.sock, or to the cluster of the context. 0, or an exit code with the reason
 * printed. */
must_use int client_open(struct cli *cli, struct client **ret);
/* The same, once and without a word. -ESHUTDOWN: nothing here starts a scheduler any more. */
must_use int client_reopen(struct cli *cli, struct client **ret);

#endif
