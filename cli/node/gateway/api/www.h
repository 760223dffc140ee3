// SPDX-License-Identifier: Apache-2.0
/* Serves the dashboard's static files without authentication. They stay in memory, because the sandboxed worker
 * cannot open files. Event loop only. */
#ifndef ORLOP_CLI_GATEWAY_API_WWW_H
#define ORLOP_CLI_GATEWAY_API_WWW_H

#include "cli/node/gateway/server/call.h"

/* Loads the directory `www` next to the executable, if it exists. Call before dropping privileges. */
void www_load(void);
/* Responds with the requested file, or 404. */
void www_serve(struct call *c);

#endif
