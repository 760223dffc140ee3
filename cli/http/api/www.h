// SPDX-License-Identifier: Apache-2.0
/* cli/http/api/www.h - the dashboard's files, which anybody may have.
 *
 * Thread   [loop].
 * Owns     all of them, to the end of the process: the worker can open none.
 */
#ifndef ORLOP_CLI_HTTP_API_WWW_H
#define ORLOP_CLI_HTTP_API_WWW_H

#include "cli/http/call.h"

/* From the folder `www` beside this program, before it gives up its rights. There may be none. */
void www_load(void);
/* The one that the path names, or 404. */
void www_serve(struct call *c);

#endif
