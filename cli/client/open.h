// SPDX-License-Identifier: Apache-2.0
/* Connects to the scheduler that the command line selects: local, or that of a context. */
#ifndef ORLOP_CLI_CLIENT_OPEN_H
#define ORLOP_CLI_CLIENT_OPEN_H

#include "client.h"

/* Connect to RUN/api.sock, or to the cluster of the context. 0, or an exit code with the reason
 * printed. */
must_use int client_open(struct cli *cli, struct client **ret);
/* Tries once and prints nothing. -ESHUTDOWN: the local scheduler will not be restarted. */
must_use int client_reopen(struct cli *cli, struct client **ret);

#endif
